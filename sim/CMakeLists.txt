if(NOT MOLDAU_SANITIZE)
  add_subdirectory(planted)
  add_subdirectory(search)
  add_subdirectory(commits)
endif()

add_module(sim
  PARTS scenario
  DEPS sim_runtime sim_bucket base config rt wire record security logstate metadata raft controller replica coord txn storage objects tier tiering tier_host client schema_client node http metrics edge link_verify erasure eraser
  TIER sim)
