add_module(peers
  DEPS base config rt wire metadata client
  TEST_DEPS sim_runtime TEST_SOURCES testing/fake_peer.cc)
