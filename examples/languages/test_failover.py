import time
from http.client import HTTPException
from pathlib import Path

import pytest


@pytest.mark.cluster("-servers", "1")
def test_the_shop_moves_to_us_and_back(cluster):
    cluster.run("eu", Path(__file__).with_name("shop.nomad.hcl"))
    wait_for_shop(cluster, "shop in eu")

    fault = cluster.apply("crash eu")
    wait_for_shop(cluster, "shop in us")

    cluster.apply(f"undo {fault['id']}")
    wait_for_shop(cluster, "shop in eu")


def wait_for_shop(cluster, expected, timeout=60):
    """Waits until a client in us gets this answer from the nearest healthy instance."""
    deadline = time.monotonic() + timeout
    while time.monotonic() < deadline:
        try:
            instances = cluster.api("us", "/v1/service/shop?nearest")
            answer = cluster.get(instances[0], "/") if instances else "no healthy instance"
        except (OSError, HTTPException) as error:
            answer = error
        if answer == expected:
            return
        time.sleep(0.2)
    pytest.fail(f"expected {expected!r} within {timeout} s, but the last answer was: {answer}")
