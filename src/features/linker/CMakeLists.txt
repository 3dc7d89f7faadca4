add_module(linker
  DEPS base config pattern rt wire record security logstate metadata replica storage objects client peers
       server replication membership txn coordinator apis links)
plant_for_sim(linker abort_markers.cc append_rules.cc puller_merge.cc puller_mirror.cc)
