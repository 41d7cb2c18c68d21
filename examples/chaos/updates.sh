#!/bin/sh
# The probes, step and check of updates.hcl. They ask every region, because any of them may be down.
regions="$NOMAD_ADDR_US $NOMAD_ADDR_EU $NOMAD_ADDR_AP"
get() { curl --silent --fail --max-time 2 "$@"; }
values() { grep -o "\"$1\":\"*[^,\"]*" | sed 's/.*[:"]//'; }

case $1 in
total)
  # Some region finds $2 passing instances. If no two regions reach each other, there is no majority and no promise.
  has_majority=false
  for region in $regions; do
    response=$(get --include "$region/v1/service/shop?passing&region=*") || continue
    [ "$(echo "$response" | values AllocID | wc -l)" -ge "$2" ] && exit 0
    echo "$response" | grep -qi '^steppe-missing-regions:.*,' || has_majority=true
  done
  [ $has_majority = false ]
  ;;
traffic)
  # An instance that a region's lookup lists responds, unless all regions are down.
  is_any_up=false
  for region in $regions; do
    instances=$(get "$region/v1/service/shop?nearest") || continue
    is_any_up=true
    for address in $(echo "$instances" | grep -o '"Address":"[^"]*","Port":[0-9]*' | sed 's/.*:"\([^"]*\)".*:/\1:/'); do
      get "http://$address/health" && exit 0
    done
  done
  [ $is_any_up = false ]
  ;;
update)
  # Reads the job from a random region, changes it and submits it there. An update that gets no response may be lost.
  for region in $(printf '%s\n' $regions | sort -R); do
    job=$(get "$region/v1/job/shop" | sed "s/\"RELEASE\":\"[0-9]*\"/\"RELEASE\":\"$(date +%s)\"/")
    [ -n "$job" ] && get --max-time 10 --request PUT --data "{\"Job\":$job}" "$region/v1/jobs" && break
  done
  exit 0
  ;;
converged)
  for region in $regions; do
    get "$region/v1/job/shop/deployment" | grep -q '"Status":"successful"' || exit 1
  done
  [ "$(for region in $regions; do get "$region/v1/job/shop" | values RELEASE; done | sort -u | wc -l)" -eq 1 ]
  ;;
esac
