<cib crm_feature_set="3.16.1" validate-with="pacemaker-3.9" epoch="12" num_updates="19" admin_epoch="0" cib-last-written="Tue Jan  5 16:54:55 2027" update-origin="db2" update-client="crm_attribute" update-user="root" have-quorum="1" dc-uuid="1">
  <configuration>
    <crm_config>
      <cluster_property_set id="cib-bootstrap-options">
        <nvpair id="cib-bootstrap-options-no-quorum-policy" name="no-quorum-policy" value="stop"/>
        <nvpair id="cib-bootstrap-options-stonith-enabled" name="stonith-enabled" value="true"/>
        <nvpair id="cib-bootstrap-options-load-threshold" name="load-threshold" value="100000%"/>
        <nvpair id="cib-bootstrap-options-transition-delay" name="transition-delay" value="250ms"/>
        <nvpair id="cib-bootstrap-options-have-watchdog" name="have-watchdog" value="false"/>
        <nvpair id="cib-bootstrap-options-dc-version" name="dc-version" value="2.1.5-a3f44794f94"/>
        <nvpair id="cib-bootstrap-options-cluster-infrastructure" name="cluster-infrastructure" value="corosync"/>
        <nvpair id="cib-bootstrap-options-cluster-name" name="cluster-name" value="holdfast"/>
      </cluster_property_set>
    </crm_config>
    <nodes>
      <node id="1" uname="db1">
        <instance_attributes id="nodes-1">
          <nvpair id="nodes-1-galera-history" name="galera-history" value="8abea7cb-0928-11f2-87d4-92f15c00abb9"/>
        </instance_attributes>
      </node>
      <node id="2" uname="db2">
        <instance_attributes id="nodes-2">
          <nvpair id="nodes-2-galera-history" name="galera-history" value="8abea7cb-0928-11f2-87d4-92f15c00abb9"/>
        </instance_attributes>
      </node>
      <node id="3" uname="db3">
        <instance_attributes id="nodes-3">
          <nvpair id="nodes-3-galera-history" name="galera-history" value="8abea7cb-0928-11f2-87d4-92f15c00abb9"/>
        </instance_attributes>
      </node>
    </nodes>
    <resources>
      <primitive id="fence-db1" class="stonith" type="fence_redfish">
        <instance_attributes id="fence-db1-instance_attributes">
          <nvpair id="fence-db1-instance_attributes-ip" name="ip" value="192.168.205.1"/>
          <nvpair id="fence-db1-instance_attributes-ipport" name="ipport" value="8443"/>
          <nvpair id="fence-db1-instance_attributes-password" name="password" value="switch"/>
          <nvpair id="fence-db1-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db1"/>
          <nvpair id="fence-db1-instance_attributes-ssl_insecure" name="ssl_insecure" value="1"/>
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
          <nvpair id="fence-db2-instance_attributes-password" name="password" value="switch"/>
          <nvpair id="fence-db2-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db2"/>
          <nvpair id="fence-db2-instance_attributes-ssl_insecure" name="ssl_insecure" value="1"/>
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
          <nvpair id="fence-db3-instance_attributes-password" name="password" value="switch"/>
          <nvpair id="fence-db3-instance_attributes-pcmk_host_list" name="pcmk_host_list" value="db3"/>
          <nvpair id="fence-db3-instance_attributes-ssl_insecure" name="ssl_insecure" value="1"/>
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
          <nvpair id="vip-instance_attributes-cidr_netmask" name="cidr_netmask" value="24"/>
          <nvpair id="vip-instance_attributes-drain_timeout" name="drain_timeout" value="500"/>
          <nvpair id="vip-instance_attributes-early_takeover" name="early_takeover" value="true"/>
          <nvpair id="vip-instance_attributes-end_connections" name="end_connections" value="true"/>
          <nvpair id="vip-instance_attributes-hand_over" name="hand_over" value="0"/>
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
    </constraints>
    <rsc_defaults>
      <meta_attributes id="rsc_defaults-meta_attributes">
        <nvpair id="rsc_defaults-meta_attributes-resource-stickiness" name="resource-stickiness" value="100"/>
      </meta_attributes>
    </rsc_defaults>
  </configuration>
  <status>
    <node_state id="3" uname="db3" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <transient_attributes id="3">
        <instance_attributes id="status-3">
          <nvpair id="status-3-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-3-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-3-holdfast-member" name="holdfast-member" value="db3"/>
          <nvpair id="status-3-vip-takeover" name="vip-takeover" value="1"/>
        </instance_attributes>
      </transient_attributes>
      <lrm id="3">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="11:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;11:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1799167978" exec-time="21" queue-time="0" op-digest="2331f03bf5b0ef4b484c74030e80509b" op-secure-params="  password passwd  " op-secure-digest="4e3e88f907b38dad9309d746723f7c94"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="12:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;12:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="9" rc-code="7" op-status="0" interval="0" last-rc-change="1799167985" exec-time="0" queue-time="0" op-digest="298618ed1b334f60d538992e45afbada" op-secure-params="  password passwd  " op-secure-digest="ed5b1207ffce13bd2ff3411a011b2a85"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="13:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;13:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="13" rc-code="7" op-status="0" interval="0" last-rc-change="1799167993" exec-time="0" queue-time="0" op-digest="5963409665d6349d6c9c40d49dba5742" op-secure-params="  password passwd  " op-secure-digest="43cf337963914ba91b817f83fe7f3335"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="12:2:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;12:2:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="24" rc-code="0" op-status="0" interval="0" last-rc-change="1799168010" exec-time="6215" queue-time="0" op-digest="fa0c88dd17484ce651fba847d23a6d00" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="fa0c88dd17484ce651fba847d23a6d00"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="16:3:8:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:8;16:3:8:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="25" rc-code="8" op-status="0" interval="1000" last-rc-change="1799168017" exec-time="253" queue-time="0" op-digest="3280ee9cd1da8667cca7fef5d6fac340" op-secure-params="  user  " op-secure-digest="3280ee9cd1da8667cca7fef5d6fac340"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_stop_0" operation="stop" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="34:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;34:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="29" rc-code="0" op-status="0" interval="0" last-rc-change="1799168209" exec-time="32" queue-time="0" op-digest="240de6c75b6ef6076a8b317adcba185e"/>
            <lrm_rsc_op id="vip_monitor_1000" operation_key="vip_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="31:4:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;31:4:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db3" call-id="27" rc-code="0" op-status="0" interval="1000" last-rc-change="1799168017" exec-time="67" queue-time="0" op-digest="4c0f04f85307dc17f73c4ec3cd462c6b"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
    </node_state>
    <node_state id="1" uname="db1" in_ccm="true" crmd="online" crm-debug-origin="do_update_resource" join="member" expected="member">
      <lrm id="1">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="1:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;1:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="5" rc-code="7" op-status="0" interval="0" last-rc-change="1799167980" exec-time="12" queue-time="0" op-digest="2331f03bf5b0ef4b484c74030e80509b" op-secure-params="  password passwd  " op-secure-digest="4e3e88f907b38dad9309d746723f7c94"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="18:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;18:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="10" rc-code="0" op-status="0" interval="0" last-rc-change="1799167987" exec-time="2509" queue-time="0" op-digest="298618ed1b334f60d538992e45afbada" op-secure-params="  password passwd  " op-secure-digest="ed5b1207ffce13bd2ff3411a011b2a85"/>
            <lrm_rsc_op id="fence-db2_monitor_120000" operation_key="fence-db2_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="19:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;19:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="11" rc-code="0" op-status="0" interval="120000" last-rc-change="1799167990" exec-time="3545" queue-time="0" op-digest="384c02ddc0a7a0c4427feef42555f0de" op-secure-params="  password passwd  " op-secure-digest="36c52820cff7a71c87891a90f8f55c53"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;20:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="16" rc-code="0" op-status="0" interval="0" last-rc-change="1799167996" exec-time="2470" queue-time="0" op-digest="5963409665d6349d6c9c40d49dba5742" op-secure-params="  password passwd  " op-secure-digest="43cf337963914ba91b817f83fe7f3335"/>
            <lrm_rsc_op id="fence-db3_monitor_120000" operation_key="fence-db3_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="21:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;21:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="17" rc-code="0" op-status="0" interval="120000" last-rc-change="1799167998" exec-time="2941" queue-time="0" op-digest="208c99efcda448bb203cf78de836a8f6" op-secure-params="  password passwd  " op-secure-digest="d31fa8092ef6fff6c1f3d388f482a4b3"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="20:15:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;20:15:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="30" rc-code="0" op-status="0" interval="0" last-rc-change="1799168054" exec-time="344" queue-time="0" op-digest="fa0c88dd17484ce651fba847d23a6d00" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="fa0c88dd17484ce651fba847d23a6d00"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="21:15:8:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:8;21:15:8:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="31" rc-code="8" op-status="0" interval="1000" last-rc-change="1799168054" exec-time="194" queue-time="0" op-digest="3280ee9cd1da8667cca7fef5d6fac340" op-secure-params="  user  " op-secure-digest="3280ee9cd1da8667cca7fef5d6fac340"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="35:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;35:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="32" rc-code="0" op-status="0" interval="0" last-rc-change="1799168209" exec-time="84" queue-time="0" op-digest="240de6c75b6ef6076a8b317adcba185e"/>
            <lrm_rsc_op id="vip_monitor_1000" operation_key="vip_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="36:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;36:30:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db1" call-id="33" rc-code="0" op-status="0" interval="1000" last-rc-change="1799168209" exec-time="46" queue-time="0" op-digest="4c0f04f85307dc17f73c4ec3cd462c6b"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="1">
        <instance_attributes id="status-1">
          <nvpair id="status-1-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-1-holdfast-member" name="holdfast-member" value="db1"/>
          <nvpair id="status-1-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-1-vip-takeover" name="vip-takeover" value="1"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
    <node_state id="2" uname="db2" in_ccm="true" crmd="online" crm-debug-origin="post_cache_update" join="member" expected="member">
      <lrm id="2">
        <lrm_resources>
          <lrm_resource id="fence-db1" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db1_last_0" operation_key="fence-db1_start_0" operation="start" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="16:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;16:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="6" rc-code="0" op-status="0" interval="0" last-rc-change="1799167982" exec-time="1577" queue-time="0" op-digest="2331f03bf5b0ef4b484c74030e80509b" op-secure-params="  password passwd  " op-secure-digest="4e3e88f907b38dad9309d746723f7c94"/>
            <lrm_rsc_op id="fence-db1_monitor_120000" operation_key="fence-db1_monitor_120000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="17:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;17:1:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="7" rc-code="0" op-status="0" interval="120000" last-rc-change="1799167983" exec-time="1776" queue-time="0" op-digest="62404a1e9e032b507ec862f8045cfd74" op-secure-params="  password passwd  " op-secure-digest="68f4e56a245fcd906bf681782f0aac42"/>
          </lrm_resource>
          <lrm_resource id="fence-db2" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db2_last_0" operation_key="fence-db2_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="7:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;7:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="11" rc-code="7" op-status="0" interval="0" last-rc-change="1799167985" exec-time="0" queue-time="0" op-digest="298618ed1b334f60d538992e45afbada" op-secure-params="  password passwd  " op-secure-digest="ed5b1207ffce13bd2ff3411a011b2a85"/>
          </lrm_resource>
          <lrm_resource id="fence-db3" type="fence_redfish" class="stonith">
            <lrm_rsc_op id="fence-db3_last_0" operation_key="fence-db3_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="8:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;8:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="15" rc-code="7" op-status="0" interval="0" last-rc-change="1799167993" exec-time="0" queue-time="0" op-digest="5963409665d6349d6c9c40d49dba5742" op-secure-params="  password passwd  " op-secure-digest="43cf337963914ba91b817f83fe7f3335"/>
          </lrm_resource>
          <lrm_resource id="galera" type="galera" class="ocf" provider="holdfast">
            <lrm_rsc_op id="galera_last_0" operation_key="galera_promote_0" operation="promote" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="24:28:0:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:0;24:28:0:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="28" rc-code="0" op-status="0" interval="0" last-rc-change="1799168094" exec-time="191" queue-time="0" op-digest="fa0c88dd17484ce651fba847d23a6d00" op-force-restart="" op-restart-digest="f2317cad3d54cec5d7d7aa7d0bf35cf8" op-secure-params="  user  " op-secure-digest="fa0c88dd17484ce651fba847d23a6d00"/>
            <lrm_rsc_op id="galera_monitor_1000" operation_key="galera_monitor_1000" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="25:28:8:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:8;25:28:8:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="29" rc-code="8" op-status="0" interval="1000" last-rc-change="1799168095" exec-time="204" queue-time="0" op-digest="3280ee9cd1da8667cca7fef5d6fac340" op-secure-params="  user  " op-secure-digest="3280ee9cd1da8667cca7fef5d6fac340"/>
          </lrm_resource>
          <lrm_resource id="vip" type="IPaddr2" class="ocf" provider="holdfast">
            <lrm_rsc_op id="vip_last_0" operation_key="vip_monitor_0" operation="monitor" crm-debug-origin="do_update_resource" crm_feature_set="3.16.1" transition-key="10:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" transition-magic="0:7;10:1:7:63b7031b-2302-4487-bb42-61403eb15e7d" exit-reason="" on_node="db2" call-id="24" rc-code="7" op-status="0" interval="0" last-rc-change="1799168002" exec-time="246" queue-time="0" op-digest="240de6c75b6ef6076a8b317adcba185e"/>
          </lrm_resource>
        </lrm_resources>
      </lrm>
      <transient_attributes id="2">
        <instance_attributes id="status-2">
          <nvpair id="status-2-.feature-set" name="#feature-set" value="3.16.1"/>
          <nvpair id="status-2-holdfast-member" name="holdfast-member" value="db2"/>
          <nvpair id="status-2-master-galera" name="master-galera" value="100"/>
          <nvpair id="status-2-galera-fitness" name="galera-fitness" value="usable desynced 2027-01-05T16:57:28.228Z"/>
          <nvpair id="status-2-galera-state" name="galera-state" value="Donor/Desynced: may lag behind the cluster"/>
        </instance_attributes>
      </transient_attributes>
    </node_state>
  </status>
</cib>
