add_module(registry_host
  DEPS base config rt wire record metadata serde storage client peers server replica replication
       coord coordinator controller_server apis link_state registry)
