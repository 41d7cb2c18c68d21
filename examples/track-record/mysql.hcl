# See docs/testing/databases.md.
name = "MySQL's transactions have snapshot isolation"

cluster {
  regions    = ["us"]
  nats_nodes = 0
}

job {
  file = "server.nomad.hcl"
  vars = {
    command = <<-SH
      mysqld="mysqld --no-defaults --user=$(id -un) --datadir=$PWD/data"
      [ -d data ] || $mysqld --initialize-insecure
      cat >init.sql <<SQL
      create database if not exists test;
      create table if not exists test.lists (name varchar(32) primary key, list text);
      create user if not exists test;
      grant all on test.* to test;
      SQL
      exec $mysqld --init-file="$PWD/init.sql" --bind-address=$NOMAD_IP_db --port=$NOMAD_PORT_db \
        --socket= --mysqlx=off --skip-name-resolve $SETTING
    SH
  }
}

workload "data" {
  model     = "list-append"
  isolation = "snapshot"
  service   = "db"
  client    = "python3 -B mysql_client.py"
}
