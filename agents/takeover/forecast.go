package main

import (
	"context"
	"log"
	"time"

	"holdfast/agents/takeover/decide"
	"holdfast/cib"
	"holdfast/internal/system/pacemaker"
)

const (
	// quietTime is how long the CIB must be unchanged before a simulation. During a transition, the result would be
	// outdated at once, and the simulation would take CPU time from the failover.
	quietTime = 500 * time.Millisecond
	// maxForecastDelay limits the wait for that.
	maxForecastDelay = 5 * time.Second
	// retryDelay is the additional wait after a simulation has failed.
	retryDelay = 2 * time.Second
	// toolTimeout limits the tools of Pacemaker, which need a tenth of a second.
	toolTimeout = 10 * time.Second
)

// forecasts are the results of the simulations for one version of the CIB.
type forecasts struct {
	version    cib.Version
	holders    map[string]string // by resource
	byResource map[string]decide.Forecast
	hasFailed  bool
}

// of returns the forecast for a resource. It stays valid while only the status changes, as it does during a failure.
func (f forecasts) of(resource string, p placement) decide.Forecast {
	if f.hasFailed { // the node takes no lease, so it must withdraw its score; a lease that exists goes on
		return decide.Unmanaged
	}
	if f.version.Configuration() != p.version.Configuration() || f.holders[resource] != p.holder(resource).Node {
		return decide.Outdated
	}
	return f.byResource[resource]
}

// simulate lets Pacemaker's scheduler compute where each resource would run if its holder failed. So all constraints,
// failcounts and attributes count as they do for Pacemaker.
func simulate(ctx context.Context, cluster *pacemaker.Cluster, p placement) forecasts {
	ctx, cancel := context.WithTimeout(ctx, toolTimeout)
	defer cancel()
	f := forecasts{version: p.version, holders: map[string]string{}, byResource: map[string]decide.Forecast{}}
	results := map[string]*pacemaker.Status{} // by failed node
	for _, r := range p.early() {
		holder := p.holder(r.ID).Node
		if f.holders[r.ID] = holder; holder == p.Own {
			continue
		}
		if results[holder] == nil {
			status, err := cluster.Simulate(ctx, holder)
			if err != nil {
				log.Printf("could not find the successor for %s: %v", r.ID, err)
				return forecasts{hasFailed: true}
			}
			results[holder] = status
		}
		f.byResource[r.ID] = readForecast(results[holder], r.ID, p.Own)
	}
	return f
}

// readForecast returns what the result of a simulation means for a resource on a node.
func readForecast(result *pacemaker.Status, resource, node string) decide.Forecast {
	if result.IsUnmanaged(resource) {
		return decide.Unmanaged
	}
	if active := result.Active(resource); len(active) == 1 && active[0].Node == node {
		return decide.Here
	}
	return decide.Elsewhere
}
