add_module(client DEPS base config rt wire record security TEST_DEPS sim_runtime TEST_SOURCES testing/fake_broker.cc)
