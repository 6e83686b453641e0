<pacemaker-result api-version="2.38" request="crm_mon --one-shot --output-as=xml --include=none,dc,nodes,resources,attributes,bans">
  <summary>
    <current_dc present="true" version="2.1.5-a3f44794f94" name="db3" id="3" with_quorum="true" mixed_version="false"/>
  </summary>
  <nodes>
    <node name="db1" id="1" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="3" type="member"/>
    <node name="db2" id="2" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="false" resources_running="2" type="member"/>
    <node name="db3" id="3" online="true" standby="false" standby_onfail="false" maintenance="false" pending="false" unclean="false" health="green" feature_set="3.16.1" shutdown="false" expected_up="true" is_dc="true" resources_running="2" type="member"/>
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
        <node name="db3" id="3" cached="true"/>
      </resource>
      <resource id="galera" resource_agent="ocf:holdfast:galera" role="Promoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db2" id="2" cached="true"/>
      </resource>
      <resource id="galera" resource_agent="ocf:holdfast:galera" role="Unpromoted" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
        <node name="db1" id="1" cached="true"/>
      </resource>
    </clone>
    <resource id="vip" resource_agent="ocf:holdfast:IPaddr2" role="Started" active="true" orphaned="false" blocked="false" maintenance="false" managed="true" failed="false" failure_ignored="false" nodes_running_on="1">
      <node name="db3" id="3" cached="true"/>
    </resource>
  </resources>
  <node_attributes>
    <node name="db1">
      <attribute name="galera-history" value="85ad5b51-fd49-11f1-ab5d-a30736e235c2:joining"/>
      <attribute name="galera-state" value="joining since 2026-12-21T14:22:12Z: WSREP state transfer (role joiner) ongoing..., 118 MB received"/>
      <attribute name="galera-unfit-for-reading" value="true"/>
    </node>
    <node name="db2">
      <attribute name="galera-history" value="85ad5b51-fd49-11f1-ab5d-a30736e235c2"/>
      <attribute name="galera-state" value="Donor/Desynced: may lag behind the cluster"/>
      <attribute name="master-galera" value="100"/>
    </node>
    <node name="db3">
      <attribute name="galera-history" value="85ad5b51-fd49-11f1-ab5d-a30736e235c2"/>
      <attribute name="master-galera" value="100"/>
    </node>
  </node_attributes>
  <bans>
    <ban id="location-fence-db3-db3--INFINITY" resource="fence-db3" node="db3" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="location-fence-db2-db2--INFINITY" resource="fence-db2" node="db2" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="location-fence-db1-db1--INFINITY" resource="fence-db1" node="db1" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="rule-on-db1" resource="galera-clone" node="db1" weight="-1000000" promoted-only="true" master_only="true"/>
    <ban id="cli-ban-galera-clone-on-db3" resource="galera-clone" node="db3" weight="-1000000" promoted-only="false" master_only="false"/>
    <ban id="cli-ban-galera-clone-on-db2" resource="galera-clone" node="db2" weight="-1000000" promoted-only="true" master_only="true"/>
  </bans>
  <status code="0" message="OK"/>
</pacemaker-result>
