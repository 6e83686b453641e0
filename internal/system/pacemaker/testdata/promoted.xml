<pacemaker-result api-version="2.25" request="crm_mon --one-shot --output-as=xml --include=none,dc,nodes,resources,attributes">
  <pacemakerd sys_from="pacemakerd" state="running" last_updated="2026-11-23 08:40:59Z"/>
  <summary>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="db1" id="1" with_quorum="true" mixed_version="false"/>
  </summary>
  <nodes>
    <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="1" type="member"/>
    <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
    <node name="db3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="1" type="member"/>
  </nodes>
  <resources>
    <clone id="galera-clone" multi_state="true" unique="false" managed="true" disabled="false" failed="false" failure_ignored="false">
      <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db3" id="3" cached="true"/>
      </resource>
      <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
    </clone>
  </resources>
  <node_attributes>
    <node name="db1">
      <attribute name="master-galera" value="100"/>
    </node>
    <node name="db2">
      <attribute name="master-galera" value="100"/>
    </node>
    <node name="db3">
      <attribute name="master-galera" value="100"/>
    </node>
  </node_attributes>
  <status code="0" message="OK"/>
</pacemaker-result>
