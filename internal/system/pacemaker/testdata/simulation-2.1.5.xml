<pacemaker-result api-version="2.25" request="crm_simulate --xml-pipe --simulate --output-as=xml">
  <cluster_status>
    <nodes>
      <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
      <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
      <node name="db3" id="3" online="false" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="true" health="green" shutdown="false" expected_up="true" is_dc="true" resources_running="2" type="member"/>
    </nodes>
    <resources>
      <resource id="fence-db1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="fence-db2" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <resource id="fence-db3" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <clone id="galera-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db1" id="1" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db2" id="2" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db3" id="3" cached="false"/>
        </resource>
      </clone>
      <resource id="vip" resource_agent="ocf:holdfast:IPaddr2" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db3" id="3" cached="false"/>
      </resource>
    </resources>
  </cluster_status>
  <actions>
    <node_action task="Fence (reboot)" node="db3" reason="peer is no longer part of the cluster"/>
    <rsc_action action="stop" resource="galera:2" role="Promoted" node="db3" reason="node availability"/>
    <rsc_action action="move" resource="vip" source="db3" dest="db2"/>
  </actions>
  <transition>
    <pseudo_action task="vip_stop_0"/>
    <fencing_action target="db3" op="reboot"/>
    <pseudo_action task="galera-clone_demote_0"/>
    <rsc_action resource="vip" op="start" node="db2"/>
    <pseudo_action task="galera_demote_0"/>
    <pseudo_action task="galera-clone_demoted_0"/>
    <pseudo_action task="galera-clone_stop_0"/>
    <rsc_action resource="vip" op="monitor" node="db2" interval="1000"/>
    <pseudo_action task="galera_stop_0"/>
    <pseudo_action task="galera-clone_stopped_0"/>
  </transition>
  <revised_cluster_status>
    <nodes>
      <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
      <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
      <node name="db3" id="3" online="false" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" shutdown="false" expected_up="false" is_dc="true" resources_running="0" type="member"/>
    </nodes>
    <resources>
      <resource id="fence-db1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="fence-db2" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <resource id="fence-db3" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <clone id="galera-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db1" id="1" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db2" id="2" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Stopped" active="false" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="0"/>
      </clone>
      <resource id="vip" resource_agent="ocf:holdfast:IPaddr2" role="Started" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
    </resources>
  </revised_cluster_status>
  <status code="0" message="OK"/>
</pacemaker-result>
