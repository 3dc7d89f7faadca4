add_module(erasure DEPS base wire)
add_test_binary(erasure_test TIER unit OPTIMISED SOURCES search/verdict_search_test.cc DEPS erasure)
