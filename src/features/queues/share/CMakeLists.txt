add_module(share DEPS base wire)
# An object of their own, which sim_planted_test and share_planted_test replace.
compile_apart(share planted deliveries.cc schedule.cc)
add_test_binary(share_planted_test TIER unit OPTIMISED
  SOURCES deliveries_model_test.cc deliveries.cc schedule.cc
  DEPS share)
target_compile_definitions(share_planted_test PRIVATE MOLDAU_PLANTED_BUGS)
