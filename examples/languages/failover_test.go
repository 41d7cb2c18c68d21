package shop

import (
	"errors"
	"fmt"
	"testing"
	"time"
)

func TestShopMovesToUSAndBack(t *testing.T) {
	cluster := StartCluster(t, "-servers", "1")
	cluster.Run("eu", "shop.nomad.hcl")
	waitForShop(t, cluster, "shop in eu")

	fault := cluster.Apply("crash eu")
	waitForShop(t, cluster, "shop in us")

	cluster.Apply(fmt.Sprint("undo ", fault))
	waitForShop(t, cluster, "shop in eu")
}

func waitForShop(t *testing.T, cluster *Cluster, expected string) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; time.Sleep(200 * time.Millisecond) {
		answer, err := askShop(cluster)
		if err == nil && answer == expected {
			return
		}
		if time.Now().After(deadline) {
			t.Fatalf("expected %q within a minute, but the last answer was %q (error: %v)", expected, answer, err)
		}
	}
}

// askShop returns what a client in us gets from the nearest healthy instance.
func askShop(cluster *Cluster) (string, error) {
	var instances []Instance
	if err := cluster.API("us", "/v1/service/shop?nearest", &instances); err != nil {
		return "", err
	}
	if len(instances) == 0 {
		return "", errors.New("no healthy instance")
	}
	return cluster.Get(instances[0], "/")
}
