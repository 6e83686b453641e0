<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="13" num_updates="0" admin_epoch="0" cib-last-written="Sat Jan  9 10:17:30 2027" update-origin="db1" update-client="cibadmin" update-user="root" have-quorum="1" dc-uuid="3">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="holdfast"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>
        <nvpair id="cib-bootstrap-options-load-threshold" name="load-threshold" value="100000%"/>
        <nvpair id="cib-bootstrap-options-transition-delay" name="transition-delay" value="250ms"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="db1">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-galera-history" name="galera-history" value="bbb15c8f-0c15-11f2-ae19-4af8c80ec216"/>
        </instance_attributes>
      </node>
      <node id="2" uname="db2">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-galera-history" name="galera-history" value="bbb15c8f-0c15-11f2-ae19-4af8c80ec216"/>
        </instance_attributes>
      </node>
      <node id="3" uname="db3">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-galera-history" name="galera-history" value="bbb15c8f-0c15-11f2-ae19-4af8c80ec216"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-db1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence-db1-instance_attributes">
          <nvpair id="fence-db1-instance_attributes-ip" name="ip" value="192.168.205.1"/>
          <nvpair id="fence-db1-instance_attributes-ipport" name="ipport" value="8443"/>
          <nvpair id="fence-db1-instance_attributes-password_script" name="password_script" value="/bin/cat /var/lib/pacemaker/lrm/secrets/fence-db1/password"/>
          <nvpair id="fence-db1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db1"/>
          <nvpair id="fence-db1-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/db1"/>
          <nvpair id="fence-db1-instance_attributes-username" name="username" value="power"/>
        </instance_attributes>
        <meta_attributes id="fence-db1-meta_attributes">
          <nvpair id="fence-db1-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="120s" id="fence-db1-monitor-interval-120s"/>
        </operations>
      </primitive>
      <primitive id="fence-db2" class="stonith" type="fence_redfish">
        <instance_attributes id="fence-db2-instance_attributes">
          <nvpair id="fence-db2-instance_attributes-ip" name="ip" value="192.168.205.1"/>
          <nvpair id="fence-db2-instance_attributes-ipport" name="ipport" value="8443"/>
          <nvpair id="fence-db2-instance_attributes-password_script" name="password_script" value="/bin/cat /var/lib/pacemaker/lrm/secrets/fence-db2/password"/>
          <nvpair id="fence-db2-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db2"/>
          <nvpair id="fence-db2-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/db2"/>
          <nvpair id="fence-db2-instance_attributes-username" name="username" value="power"/>
        </instance_attributes>
        <meta_attributes id="fence-db2-meta_attributes">
          <nvpair id="fence-db2-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="120s" id="fence-db2-monitor-interval-120s"/>
        </operations>
      </primitive>
      <primitive id="fence-db3" class="stonith" type="fence_redfish">
        <instance_attributes id="fence-db3-instance_attributes">
          <nvpair id="fence-db3-instance_attributes-ip" name="ip" value="192.168.205.1"/>
          <nvpair id="fence-db3-instance_attributes-ipport" name="ipport" value="8443"/>
          <nvpair id="fence-db3-instance_attributes-password_script" name="password_script" value="/bin/cat /var/lib/pacemaker/lrm/secrets/fence-db3/password"/>
          <nvpair id="fence-db3-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db3"/>
          <nvpair id="fence-db3-instance_attributes-systems_uri" name="systems_uri" value="/redfish/v1/Systems/db3"/>
          <nvpair id="fence-db3-instance_attributes-username" name="username" value="power"/>
        </instance_attributes>
        <meta_attributes id="fence-db3-meta_attributes">
          <nvpair id="fence-db3-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="120s" id="fence-db3-monitor-interval-120s"/>
        </operations>
      </primitive>
      <clone id="galera-clone">
        <primitive id="galera" class="ocf" type="galera" provider="holdfast">
          <instance_attributes id="galera-instance_attributes">
            <nvpair id="galera-instance_attributes-cluster_host_map" name="cluster_host_map" value="db1:192.168.205.71;db2:192.168.205.72;db3:192.168.205.73"/>
            <nvpair id="galera-instance_attributes-fresh_reads" name="fresh_reads" value="true"/>
            <nvpair id="galera-instance_attributes-max_backlog" name="max_backlog" value="1024"/>
            <nvpair id="galera-instance_attributes-overwrite_inconsistent" name="overwrite_inconsistent" value="false"/>
            <nvpair id="galera-instance_attributes-release_slow_node" name="release_slow_node" value="true"/>
            <nvpair id="galera-instance_attributes-restart_after" name="restart_after" value="300"/>
            <nvpair id="galera-instance_attributes-tolerated_pause" name="tolerated_pause" value="5"/>
            <nvpair id="galera-instance_attributes-wsrep_cluster_address" name="wsrep_cluster_address" value="gcomm://192.168.205.71,192.168.205.72,192.168.205.73"/>
          </instance_attributes>
          <meta_attributes id="galera-meta_attributes">
            <nvpair id="galera-meta_attributes-failure-timeout" name="failure-timeout" value="120s"/>
            <nvpair id="galera-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
          </meta_attributes>
          <operations>
            <op name="demote" timeout="120s" interval="0s" id="galera-demote-interval-0s"/>
            <op name="monitor" interval="1s" timeout="90s" role="Promoted" id="galera-monitor-interval-1s"/>
            <op name="monitor" interval="3s" timeout="30s" role="Unpromoted" id="galera-monitor-interval-3s"/>
            <op name="promote" timeout="3600s" interval="0s" id="galera-promote-interval-0s"/>
            <op name="reload" interval="0s" timeout="20s" id="galera-reload-interval-0s"/>
            <op name="start" timeout="120s" interval="0s" id="galera-start-interval-0s"/>
            <op name="stop" timeout="120s" interval="0s" id="galera-stop-interval-0s"/>
          </operations>
        </primitive>
        <meta_attributes id="galera-clone-meta_attributes">
          <nvpair id="galera-clone-meta_attributes-clone-max" name="clone-max" value="3"/>
          <nvpair id="galera-clone-meta_attributes-interleave" name="interleave" value="true"/>
          <nvpair id="galera-clone-meta_attributes-promotable" name="promotable" value="true"/>
          <nvpair id="galera-clone-meta_attributes-promoted-max" name="promoted-max" value="3"/>
        </meta_attributes>
      </clone>
      <primitive id="vip" class="ocf" type="IPaddr2" provider="holdfast">
        <instance_attributes id="vip-instance_attributes">
          <nvpair id="vip-instance_attributes-catch_up_timeout" name="catch_up_timeout" value="500"/>
          <nvpair id="vip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          <nvpair id="vip-instance_attributes-drain_timeout" name="drain_timeout" value="500"/>
          <nvpair id="vip-instance_attributes-early_takeover" name="early_takeover" value="true"/>
          <nvpair id="vip-instance_attributes-end_connections" name="end_connections" value="true"/>
          <nvpair id="vip-instance_attributes-ip" name="ip" value="192.168.205.70"/>
        </instance_attributes>
        <meta_attributes id="vip-meta_attributes">
          <nvpair id="vip-meta_attributes-critical" name="critical" value="false"/>
          <nvpair id="vip-meta_attributes-failure-timeout" name="failure-timeout" value="60s"/>
          <nvpair id="vip-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
          <nvpair id="vip-meta_attributes-requires" name="requires" value="quorum"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="1s" timeout="90s" id="vip-monitor-interval-1s"/>
          <op name="start" timeout="20s" interval="0s" id="vip-start-interval-0s"/>
          <op name="stop" timeout="20s" interval="0s" id="vip-stop-interval-0s"/>
        </operations>
      </primitive>
      <primitive id="reader-192.168.205.69" class="ocf" type="IPaddr2" provider="holdfast">
        <instance_attributes id="reader-192.168.205.69-instance_attributes">
          <nvpair id="reader-192.168.205.69-instance_attributes-catch_up_timeout" name="catch_up_timeout" value="500"/>
          <nvpair id="reader-192.168.205.69-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          <nvpair id="reader-192.168.205.69-instance_attributes-drain_timeout" name="drain_timeout" value="500"/>
          <nvpair id="reader-192.168.205.69-instance_attributes-early_takeover" name="early_takeover" value="true"/>
          <nvpair id="reader-192.168.205.69-instance_attributes-end_connections" name="end_connections" value="true"/>
          <nvpair id="reader-192.168.205.69-instance_attributes-ip" name="ip" value="192.168.205.69"/>
        </instance_attributes>
        <meta_attributes id="reader-192.168.205.69-meta_attributes">
          <nvpair id="reader-192.168.205.69-meta_attributes-critical" name="critical" value="false"/>
          <nvpair id="reader-192.168.205.69-meta_attributes-failure-timeout" name="failure-timeout" value="600s"/>
          <nvpair id="reader-192.168.205.69-meta_attributes-migration-threshold" name="migration-threshold" value="3"/>
          <nvpair id="reader-192.168.205.69-meta_attributes-requires" name="requires" value="quorum"/>
          <nvpair id="reader-192.168.205.69-meta_attributes-resource-stickiness" name="resource-stickiness" value="1"/>
        </meta_attributes>
        <operations>
          <op name="monitor" interval="1s" timeout="90s" id="reader-192.168.205.69-monitor-interval-1s"/>
          <op name="start" timeout="20s" interval="0s" id="reader-192.168.205.69-start-interval-0s"/>
          <op name="stop" timeout="20s" interval="0s" id="reader-192.168.205.69-stop-interval-0s"/>
        </operations>
      </primitive>
    </resources>
    <constraints>
      <rsc_location id="location-fence-db1-db1--INFINITY" rsc="fence-db1" node="db1" score="-INFINITY"/>
      <rsc_location id="location-fence-db2-db2--INFINITY" rsc="fence-db2" node="db2" score="-INFINITY"/>
      <rsc_location id="location-fence-db3-db3--INFINITY" rsc="fence-db3" node="db3" score="-INFINITY"/>
      <rsc_colocation rsc="vip" with-rsc="galera-clone" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="vip-with-database"/>
      <rsc_order first="galera-clone" then="vip" id="vip-after-database" kind="Optional" first-action="promote" then-action="start"/>
      <rsc_location id="vip-on-fit" rsc="vip">
        <rule id="vip-on-fit-rule" score="1000">
          <expression id="vip-on-fit-rule-expr" operation="ne" attribute="galera-unfit" value="true"/>
        </rule>
      </rsc_location>
      <rsc_location id="vip-on-successor" rsc="vip">
        <rule id="vip-on-successor-rule" score-attribute="vip-takeover">
          <expression id="vip-on-successor-rule-expr" operation="defined" attribute="vip-takeover"/>
        </rule>
      </rsc_location>
      <rsc_location id="vip-on-good" rsc="vip">
        <rule id="vip-on-good-rule" score="50">
          <expression id="vip-on-good-rule-expr" operation="not_defined" attribute="galera-fitness"/>
        </rule>
      </rsc_location>
      <rsc_colocation rsc="reader-192.168.205.69" with-rsc="galera-clone" score="INFINITY" rsc-role="Started" with-rsc-role="Promoted" id="reader-192.168.205.69-with-database"/>
      <rsc_order first="galera-clone" then="reader-192.168.205.69" id="reader-192.168.205.69-after-database" kind="Optional" first-action="promote" then-action="start"/>
      <rsc_location id="reader-192.168.205.69-on-fit" rsc="reader-192.168.205.69">
        <rule id="reader-192.168.205.69-on-fit-rule" score="1000">
          <expression id="reader-192.168.205.69-on-fit-rule-expr" operation="ne" attribute="galera-unfit-for-reading" value="true"/>
        </rule>
      </rsc_location>
      <rsc_location id="reader-192.168.205.69-on-successor" rsc="reader-192.168.205.69">
        <rule id="reader-192.168.205.69-on-successor-rule" score-attribute="reader-192.168.205.69-takeover">
          <expression id="reader-192.168.205.69-on-successor-rule-expr" operation="defined" attribute="reader-192.168.205.69-takeover"/>
        </rule>
      </rsc_location>
      <rsc_location id="reader-192.168.205.69-home" rsc="reader-192.168.205.69" node="db1" score="100"/>
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="1" uname="db1" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="1:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;1:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1799489776" exec-time="11" queue-time="0" op-digest="3753a10c139128afb74effa98f577c98" op-secure-params="  password passwd  " op-secure-digest="3753a10c139128afb74effa98f577c98"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="21:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;21:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1799489778" exec-time="375" queue-time="0" op-digest="02a0a3b5e16f86c49f35324b66368c77" op-secure-params="  password passwd  " op-secure-digest="02a0a3b5e16f86c49f35324b66368c77"/>
            <lrm_rsc_op id="fence-db2_monitor_120000" operation_key="fence-db2_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="22:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;22:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="11" rc-code="0" op-status="0" interval="120000" last-rc-change="1799489778" exec-time="459" queue-time="0" op-digest="b8f24f8a8c012f70010163080294cf3c" op-secure-params="  password passwd  " op-secure-digest="b8f24f8a8c012f70010163080294cf3c"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="23:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;23:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="16" rc-code="0" op-status="0" interval="0" last-rc-change="1799489779" exec-time="470" queue-time="0" op-digest="47a91213270921168f6e753db5cf717c" op-secure-params="  password passwd  " op-secure-digest="47a91213270921168f6e753db5cf717c"/>
            <lrm_rsc_op id="fence-db3_monitor_120000" operation_key="fence-db3_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="24:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;24:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="17" rc-code="0" op-status="0" interval="120000" last-rc-change="1799489780" exec-time="446" queue-time="0" op-digest="7c6149b573143ce3c9203c1b2b2d98d0" op-secure-params="  password passwd  " op-secure-digest="7c6149b573143ce3c9203c1b2b2d98d0"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="17:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;17:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="34" rc-code="0" op-status="0" interval="0" last-rc-change="1799489832" exec-time="109" queue-time="0" op-digest="c5ff09118f2e969d6f7a9a43461e6526" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="c5ff09118f2e969d6f7a9a43461e6526"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="18:23:8:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:8;18:23:8:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="35" rc-code="8" op-status="0" interval="1000" last-rc-change="1799489832" exec-time="129" queue-time="1" op-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9" op-secure-params="  user  " op-secure-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="5:3:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;5:3:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="26" rc-code="7" op-status="0" interval="0" last-rc-change="1799489786" exec-time="27" queue-time="0" op-digest="c3f0cc68688420cc41462950569250c1"/>
          </lrm_resource>
          <lrm_resource id="reader-192.168.205.69" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="reader-192.168.205.69_last_0" operation_key="reader-192.168.205.69_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="38:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;38:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="36" rc-code="0" op-status="0" interval="0" last-rc-change="1799489832" exec-time="136" queue-time="0" op-digest="36eb9d47729d51e4176ebc0795513569"/>
            <lrm_rsc_op id="reader-192.168.205.69_monitor_1000" operation_key="reader-192.168.205.69_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="38:24:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;38:24:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db1" call-id="37" rc-code="0" op-status="0" interval="1000" last-rc-change="1799489832" exec-time="13" queue-time="0" op-digest="2eee14f70ede7f9cd4b0e2b1ed1ee48f"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-1-holdfast-member" name="holdfast-member" value="db1"/>
          <nvpair id="status-1-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-1-reader-192.168.205.69-takeover" name="reader-192.168.205.69-takeover" value="1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="3" uname="db3" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="13:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;13:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1799489776" exec-time="1" queue-time="0" op-digest="3753a10c139128afb74effa98f577c98" op-secure-params="  password passwd  " op-secure-digest="3753a10c139128afb74effa98f577c98"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="14:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;14:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1799489777" exec-time="0" queue-time="0" op-digest="02a0a3b5e16f86c49f35324b66368c77" op-secure-params="  password passwd  " op-secure-digest="02a0a3b5e16f86c49f35324b66368c77"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="15:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;15:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1799489779" exec-time="0" queue-time="0" op-digest="47a91213270921168f6e753db5cf717c" op-secure-params="  password passwd  " op-secure-digest="47a91213270921168f6e753db5cf717c"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:4:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;20:4:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="30" rc-code="0" op-status="0" interval="0" last-rc-change="1799489787" exec-time="1532" queue-time="0" op-digest="c5ff09118f2e969d6f7a9a43461e6526" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="c5ff09118f2e969d6f7a9a43461e6526"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:5:8:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:8;20:5:8:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="31" rc-code="8" op-status="0" interval="1000" last-rc-change="1799489789" exec-time="70" queue-time="0" op-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9" op-secure-params="  user  " op-secure-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="31:5:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;31:5:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="32" rc-code="0" op-status="0" interval="0" last-rc-change="1799489789" exec-time="117" queue-time="0" op-digest="c3f0cc68688420cc41462950569250c1"/>
            <lrm_rsc_op id="vip_monitor_1000" operation_key="vip_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="33:6:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;33:6:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="33" rc-code="0" op-status="0" interval="1000" last-rc-change="1799489790" exec-time="80" queue-time="0" op-digest="8ee3e55811dccace2989132090de6ae9"/>
          </lrm_resource>
          <lrm_resource id="reader-192.168.205.69" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="reader-192.168.205.69_last_0" operation_key="reader-192.168.205.69_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="37:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;37:23:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="37" rc-code="0" op-status="0" interval="0" last-rc-change="1799489832" exec-time="88" queue-time="0" op-digest="36eb9d47729d51e4176ebc0795513569"/>
            <lrm_rsc_op id="reader-192.168.205.69_monitor_1000" operation_key="reader-192.168.205.69_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="34:7:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;34:7:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db3" call-id="35" rc-code="0" op-status="0" interval="1000" last-rc-change="1799489791" exec-time="95" queue-time="0" op-digest="2eee14f70ede7f9cd4b0e2b1ed1ee48f"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="3">
        <instance_attributes id="status-3">
          <nvpair id="status-3-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-3-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-3-holdfast-member" name="holdfast-member" value="db3"/>
          <nvpair id="status-3-vip-takeover" name="vip-takeover" value="1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="db2" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="19:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;19:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="6" rc-code="0" op-status="0" interval="0" last-rc-change="1799489777" exec-time="385" queue-time="0" op-digest="3753a10c139128afb74effa98f577c98" op-secure-params="  password passwd  " op-secure-digest="3753a10c139128afb74effa98f577c98"/>
            <lrm_rsc_op id="fence-db1_monitor_120000" operation_key="fence-db1_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;20:1:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="7" rc-code="0" op-status="0" interval="120000" last-rc-change="1799489777" exec-time="373" queue-time="0" op-digest="9e080d4dfee6b6576935a581e27f389b" op-secure-params="  password passwd  " op-secure-digest="9e080d4dfee6b6576935a581e27f389b"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;8:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="11" rc-code="7" op-status="0" interval="0" last-rc-change="1799489778" exec-time="0" queue-time="0" op-digest="02a0a3b5e16f86c49f35324b66368c77" op-secure-params="  password passwd  " op-secure-digest="02a0a3b5e16f86c49f35324b66368c77"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="9:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;9:1:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="15" rc-code="7" op-status="0" interval="0" last-rc-change="1799489779" exec-time="0" queue-time="0" op-digest="47a91213270921168f6e753db5cf717c" op-secure-params="  password passwd  " op-secure-digest="47a91213270921168f6e753db5cf717c"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="23:14:0:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:0;23:14:0:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="32" rc-code="0" op-status="0" interval="0" last-rc-change="1799489810" exec-time="192" queue-time="0" op-digest="c5ff09118f2e969d6f7a9a43461e6526" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="c5ff09118f2e969d6f7a9a43461e6526"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="24:14:8:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:8;24:14:8:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="33" rc-code="8" op-status="0" interval="1000" last-rc-change="1799489810" exec-time="113" queue-time="0" op-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9" op-secure-params="  user  " op-secure-digest="6aef0a16fcdb43cdc5a9ae3d8a4a92d9"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="6:2:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;6:2:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="24" rc-code="7" op-status="0" interval="0" last-rc-change="1799489784" exec-time="25" queue-time="0" op-digest="c3f0cc68688420cc41462950569250c1"/>
          </lrm_resource>
          <lrm_resource id="reader-192.168.205.69" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="reader-192.168.205.69_last_0" operation_key="reader-192.168.205.69_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:6:7:b4f15339-1785-4eb6-bd8e-441d6c494965" transition-magic="0:7;8:6:7:b4f15339-1785-4eb6-bd8e-441d6c494965" exit-reason="" on_node="db2" call-id="30" rc-code="7" op-status="0" interval="0" last-rc-change="1799489790" exec-time="64" queue-time="0" op-digest="36eb9d47729d51e4176ebc0795513569"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-2-holdfast-member" name="holdfast-member" value="db2"/>
          <nvpair id="status-2-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-2-reader-192.168.205.69-takeover" name="reader-192.168.205.69-takeover" value="1"/>
          <nvpair id="status-2-vip-takeover" name="vip-takeover" value="1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
