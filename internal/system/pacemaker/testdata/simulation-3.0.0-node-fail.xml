<pacemaker-result api-version="2.38" request="crm_simulate --live-check --simulate --output-as=xml --node-fail=db3">
  <cluster_status>
    <nodes>
      <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
      <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
      <node name="db3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.20.0" shutdown="false" expected_up="true" is_dc="true" resources_running="2" type="member"/>
    </nodes>
    <resources>
      <resource id="fence-db1" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="fence-db2" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <resource id="fence-db3" resource_agent="stonith:fence_redfish" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
      <clone id="galera-clone" multi_state="true" unique="false" maintenance="false" managed="true" disabled="false" failed="false" failure_ignored="false">
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db1" id="1" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db2" id="2" cached="true"/>
        </resource>
        <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
          <node name="db3" id="3" cached="true"/>
        </resource>
      </clone>
      <resource id="vip" resource_agent="ocf:holdfast:IPaddr2" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db3" id="3" cached="true"/>
      </resource>
    </resources>
  </cluster_status>
  <modifications/>
  <modify_node action="Failing" node="db3"/>
  <status code="0" message="OK"/>
</pacemaker-result>
