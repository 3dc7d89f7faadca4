file(GLOB broker_parts CONFIGURE_DEPENDS network/*.cc handlers/*.cc partition/*.cc quorum/*.cc
     groups/*.cc)
file(GLOB broker_part_tests CONFIGURE_DEPENDS network/*_test.cc handlers/*_test.cc partition/*_test.cc
     quorum/*_test.cc groups/*_test.cc)
list(FILTER broker_parts EXCLUDE REGEX "_(test|fuzz)\\.cc$")
add_module(broker
  DEPS base config rt wire record security logstate metadata raft controller replica coord storage client
  SOURCES ${broker_parts}
  TEST_SOURCES ${broker_part_tests}
  TEST_DEPS sim_runtime)
# What users build has the largest module in two units: less memory, and more cores.
if(NOT MOLDAU_SANITIZE)
  set_target_properties(broker PROPERTIES UNITY_BUILD_BATCH_SIZE 36)
endif()

add_fuzzer(broker_frames_fuzz
  SOURCES network/frames_fuzz.cc network/frame_reader.cc network/frame_budget.cc
  DEPS sim_runtime rt base)
plant_for_sim(broker groups/group_driver.cc quorum/loop_raft_driver.cc)
