#!/bin/sh
# The step of singleton.hcl: asks the regions in random order for a handover. During a fault, all may reject it.
for region in $(printf '%s\n' "$NOMAD_ADDR_US" "$NOMAD_ADDR_EU" "$NOMAD_ADDR_AP" | sort -R); do
  curl --silent --fail --max-time 2 --request PUT --data '{}' "$region/v1/job/primary/handover" && break
done
exit 0
