if(NOT MOLDAU_SANITIZE)
  add_subdirectory(planted)
endif()

add_module(sim
  PARTS scenario
  DEPS sim_runtime sim_bucket base config rt wire record security logstate metadata raft controller replica coord txn storage objects tier tiering tier_host client schema_client node http metrics edge link_verify
  TIER sim)
# Light units of their own, so that a change of one of these scenarios builds no other.
compile_apart(sim eras scenario/eras.cc scenario/era_audit.cc scenario/era_clients.cc
              scenario/era_ledger.cc scenario/era_load.cc scenario/era_operator.cc
              scenario/era_site.cc scenario/era_world.cc)
compile_apart(sim failover scenario/failover.cc scenario/failover_clients.cc
              scenario/failover_ledger.cc scenario/validating_reader.cc)
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  set_property(SOURCE ${CMAKE_CURRENT_BINARY_DIR}/eras.cc ${CMAKE_CURRENT_BINARY_DIR}/failover.cc
               PROPERTY COMPILE_OPTIONS
               -O1 -mllvm=-inline-threshold=10 -mllvm=-inlinehint-threshold=10)
endif()
