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
  <status/>
</cib>
