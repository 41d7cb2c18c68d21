"""The pytest fixture `cluster`: a new Steppe cluster for each test. It needs `steppe` on the PATH."""

import json
import os
import shutil
import subprocess
from http.client import HTTPConnection
from urllib.parse import urlsplit

import pytest


def pytest_configure(config):
    config.addinivalue_line("markers", "cluster(*flags): further flags of `steppe cluster up`")


@pytest.fixture
def cluster(request, tmp_path):
    marker = request.node.get_closest_marker("cluster")
    flags = marker.args if marker else ()
    folder = tmp_path / "cluster"
    # With -end-with, the cluster also ends if pytest is killed before the teardown below.
    up = steppe("cluster", "up", "-json", "-dir", folder, "-http-port", 0, "-end-with", os.getpid(), *flags)
    started = Cluster(json.loads(up))
    yield started
    try:
        logs = shutil.move(started.control("POST", "/v1/logs")["folder"], tmp_path / "logs")
        # pytest shows this only if the test has failed.
        print(f"The cluster's logs are in {logs}")
    finally:
        steppe("cluster", "down", "-dir", folder)


class Cluster:
    def __init__(self, status):
        self.control_url = status["controlUrl"]
        self.token = status.get("token", "")

    def apply(self, operation):
        """Applies what follows `steppe cluster`, such as "crash eu". Returns the fault, if that creates one."""
        return self.control("POST", "/v1/operations?observe=false", operation).get("fault")

    def run(self, region, job_file):
        """Registers a job through a region, and does not wait for it to start."""
        steppe("job", "run", "-detach", job_file, NOMAD_ADDR=self.address(region), NOMAD_TOKEN=self.token)

    def address(self, region):
        """The URL of a running server of the region, for any Nomad client."""
        for it in self.control("GET", "/v1/cluster?leaders=false")["regions"]:
            for process in it["parts"]:
                if (it["name"], process["role"], process["state"]) == (region, "server", "running"):
                    return process["http"]
        raise OSError(f"no server is running in {region}")

    def api(self, region, path):
        """Reads from a region's Nomad API."""
        connection = HTTPConnection(urlsplit(self.address(region)).netloc, timeout=30)
        return json.loads(send(connection, "GET", path, headers={"X-Nomad-Token": self.token}))

    def get(self, instance, path):
        """Reads from a service's instance. The tunnel also reaches it with -network or -docker."""
        connection = HTTPConnection(urlsplit(self.control_url).netloc, timeout=5)
        connection.set_tunnel(instance["Address"], instance["Port"], headers={"X-Nomad-Token": self.token})
        return send(connection, "GET", path)

    def control(self, method, path, body=None):
        """Calls the control API. Restarting a region of containers can take minutes."""
        connection = HTTPConnection(urlsplit(self.control_url).netloc, timeout=600)
        return json.loads(send(connection, method, path, body, {"X-Nomad-Token": self.token}))


def steppe(*args, **env):
    command = ["steppe", *map(str, args)]
    return subprocess.run(command, env={**os.environ, **env}, stdout=subprocess.PIPE, check=True).stdout


def send(connection, method, path, body=None, headers=None):
    try:
        connection.request(method, path, body, headers or {})
        response = connection.getresponse()
        text = response.read().decode()
    finally:
        connection.close()
    if response.status != 200:
        raise OSError(f"{method} {path}: {response.status} {text}")
    return text
