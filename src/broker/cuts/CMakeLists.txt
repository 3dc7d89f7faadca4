add_module(cuts
  DEPS base config pattern rt wire metadata replica storage client peers server coord txn coordinator
       replication apis)
