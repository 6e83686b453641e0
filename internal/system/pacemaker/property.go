package pacemaker

import (
	"context"
	"fmt"
)

// Property returns a cluster property; "" if it is not set. It runs no tool.
func (c *Cluster) Property(ctx context.Context, name string) (string, error) {
	state, err := readCIB(ctx)
	if err != nil {
		return "", fmt.Errorf("read the cluster property %s: %w", name, err)
	}
	return state.Property(name, ""), nil
}

// SetProperty sets a cluster property.
func (c *Cluster) SetProperty(ctx context.Context, name, value string) error {
	if _, err := c.run(ctx, "crm_attribute", "--type", "crm_config", "--name", name, "--update", value); err != nil {
		return fmt.Errorf("set the cluster property %s: %w", name, err)
	}
	return nil
}
