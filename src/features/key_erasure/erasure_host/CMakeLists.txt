add_module(erasure_host
  DEPS base config rt wire metadata storage server replication apis erasure)
