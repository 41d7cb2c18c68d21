# Copy this file to .github/workflows/. It expects package.json, package-lock.json and Steppe's .tgz in the repository.
name: Failover

on: [push, pull_request]

permissions:
  contents: read

env:
  # Replace it with a scenario of your own service.
  SCENARIO: node_modules/steppe/examples/chaos/partition.hcl

jobs:
  chaos:
    runs-on: ubuntu-24.04
    timeout-minutes: 15
    steps:
      - uses: actions/checkout@v6

      - uses: actions/setup-node@v6
        with:
          node-version: 24
          cache: npm

      # The rest of ~/.cache/steppe is logs, compiled code and cluster data.
      - name: Cache Steppe's downloads
        uses: actions/cache@v5
        with:
          path: |
            ~/.cache/steppe/node-*
            ~/.cache/steppe/nats
          key: steppe-${{ runner.os }}-${{ runner.arch }}-${{ hashFiles('package-lock.json') }}

      - name: Install Steppe
        run: npm ci

      # Only partition, degrade and latency need this.
      - name: Allow unprivileged user namespaces
        run: sudo sysctl kernel.apparmor_restrict_unprivileged_userns=0

      - name: Run the scenario
        run: node_modules/.bin/steppe chaos run -report chaos-report "$SCENARIO"

      - name: Upload the report
        if: always()
        uses: actions/upload-artifact@v6
        with:
          name: chaos-report
          path: chaos-report
