add_subdirectory(runtime)
if(NOT MOLDAU_SANITIZE)
  add_subdirectory(planted)
endif()

add_module(sim
  PARTS scenario
  DEPS sim_runtime base config rt wire record security logstate metadata raft controller replica coord txn storage objects tier tiering client schema_client node http metrics edge link_verify
  TIER sim)
