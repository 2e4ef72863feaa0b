#!/bin/sh
# usage: view_round_trip.sh HOST:PORT BRAID...
# Creates a tagged topic and a view, produces, and checks what the view returns. BRAID is the command that runs the program.
set -eu
server=$1
shift

"$@" topic create orders --bootstrap-server "$server" --config tag.header=status
"$@" topic create paid --bootstrap-server "$server" --config view.source=orders --config view.tags=paid
echo book | "$@" topic produce orders --bootstrap-server "$server" --header status=open
echo lamp | "$@" topic produce orders --bootstrap-server "$server" --header status=paid
echo desk | "$@" topic produce orders --bootstrap-server "$server" --header status=open
consumed=$("$@" topic consume paid --bootstrap-server "$server")
if [ "$consumed" != lamp ]; then
  echo "the view returned '$consumed' instead of 'lamp'" >&2
  exit 1
fi
