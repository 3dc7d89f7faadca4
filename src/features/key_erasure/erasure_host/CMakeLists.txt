add_module(erasure_host
  DEPS base config rt wire metadata link_state storage server replication apis erasure)
