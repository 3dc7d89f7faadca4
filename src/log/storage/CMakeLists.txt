add_module(storage
  PARTS internal/cleaner internal/dirs internal/journal internal/log internal/recovery
  DEPS base rt record logstate config TEST_DEPS sim_runtime OWN_FUZZERS)
add_fuzzer(storage_journal_fuzz
  SOURCES journal_fuzz.cc internal/journal/journal_format.cc DEPS record base)
add_fuzzer(storage_files_fuzz
  SOURCES files_fuzz.cc meta_properties.cc internal/dirs/checkpoint_file.cc
          internal/log/sparse_index.cc
  DEPS base)
# An object of their own, which sim_planted_test and storage_planted_test replace.
set(planted_in internal/cleaner/compaction.cc internal/cleaner/segment_swap.cc)
compile_apart(storage planted_compaction ${planted_in})
plant_for_sim(storage
  internal/log/committer.cc internal/journal/journal_replay.cc internal/log/log_change.cc
  internal/log/log_files.cc internal/recovery/log_loader.cc internal/recovery/log_mending.cc
  internal/log/deferred_writes.cc internal/journal/journaled_logs.cc
  internal/dirs/space_budget.cc internal/dirs/storage_recovery.cc log.cc log_change.cc
  log_store.cc erasure.cc)
add_test_binary(storage_planted_test TIER unit OPTIMISED
  SOURCES planted/compaction_planted_test.cc ${planted_in}
  DEPS storage sim_runtime)
target_compile_definitions(storage_planted_test PRIVATE MOLDAU_PLANTED_BUGS)
