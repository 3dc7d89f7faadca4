add_module(linker
  DEPS base config pattern rt wire record security logstate metadata replica storage objects client peers
       server replication membership txn coordinator apis links cuts)
plant_for_sim(linker cut_failover.cc group_copier.cc loop_links_cut.cc
              abort_markers.cc append_rules.cc mirror_sink.cc union_imports.cc)
