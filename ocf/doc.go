// Package ocf implements the interface between Pacemaker and a resource agent.
//
// Pacemaker runs the agent once for each action. The only argument is the name of the action;
// everything else is in the environment:
//
//	OCF_RESKEY_<parameter>         a parameter of the resource
//	OCF_RESKEY_CRM_meta_<name>     added by Pacemaker (timeout, interval, ...)
//	OCF_RESOURCE_INSTANCE          the id of the resource, with ":N" for a clone instance
//	OCF_CHECK_LEVEL                the depth of a monitor or validate-all
//
// The agent returns an exit status ([Code]) and prints the exit reason, one sentence for the
// operator, on standard error. An [Agent] declares its parameters and actions in tables. This
// package prints the meta-data and parses the environment from the same tables.
//
// Sources: the OCF Resource Agent API 1.0 and 1.1 (ClusterLabs/OCF-spec),
// "Resource Agents" in Pacemaker Administration 2.1, and, for the exit reason,
// lib/services/services.c of Pacemaker 2.1.5.
//
// This package imports only the standard library. Access to the cluster is in
// internal/system/pacemaker.
package ocf
