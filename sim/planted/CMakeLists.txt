# The simulator's checker against bugs planted on purpose (src/platform/base/planted.h). The files that
# hold them are compiled again, into this binary alone: an object of the executable wins over the
# archive member that defines the same symbols.
set(storage ${PROJECT_SOURCE_DIR}/src/log/storage/internal)
set(coord ${PROJECT_SOURCE_DIR}/src/broker/coord/internal)
set(src ${PROJECT_SOURCE_DIR}/src)
set(links ${src}/features/cluster_links)
set(tiering ${src}/features/tiered_storage/tiering)
set(backup ${src}/features/tiered_storage/backup)
add_test_binary(sim_planted_test TIER sim OPTIMISED
  SOURCES planted_test.cc
          ${storage}/log/committer.cc ${storage}/cleaner/compaction.cc
          ${storage}/log/log_change.cc ${storage}/cleaner/segment_swap.cc
          ${storage}/log/log_files.cc ${storage}/recovery/log_loader.cc
          ${storage}/recovery/log_mending.cc ${storage}/dirs/space_budget.cc
          ${storage}/dirs/storage_recovery.cc ${storage}/journal/journal_replay.cc
          ${storage}/journal/journaled_logs.cc ${storage}/log/deferred_writes.cc
          ${src}/kraft/controller/internal/eligible_leaders.cc
          ${src}/kraft/controller/internal/reassignments.cc
          ${coord}/classic_group.cc ${coord}/offsets.cc ${coord}/reconcile.cc ${coord}/sync.cc
          ${src}/broker/coordinator/coordinator_runtime.cc ${src}/kraft/quorum/loop_raft_driver.cc
          ${src}/kraft/controller/internal/partition_change.cc ${src}/kraft/raft/snapshot.cc
          ${src}/broker/replica/replica.cc ${src}/broker/replication/replica_repair.cc
          ${src}/broker/replication/replica_fetcher_partitions.cc ${src}/log/storage/log.cc
          ${src}/log/storage/log_store.cc ${src}/log/storage/erasure.cc
          ${src}/broker/txn/internal/transitions.cc ${src}/broker/txn/transaction_coordinator.cc
          ${src}/broker/coordinator/marker_sender.cc ${src}/broker/replication/partition_data.cc
          ${links}/linker/append_rules.cc ${src}/kraft/controller/internal/residency_rules.cc
          ${links}/links/promotion_plan.cc ${links}/links/versions.cc
          ${src}/broker/apis/security/residency_gate.cc
          ${links}/linker/union_imports.cc ${links}/linker/mirror_sink.cc
          ${src}/features/lookups/lookup/key_index.cc
          ${src}/features/lookups/lookup/key_index_find.cc
          ${src}/broker/membership/broker_session.cc
          ${src}/features/queues/share/deliveries.cc ${src}/features/queues/share/schedule.cc
          ${src}/features/queues/share_leader/read_ahead.cc
          ${tiering}/archive.cc ${tiering}/tiered_log_copy.cc
          ${tiering}/tiered_log_free.cc ${src}/log/storage/log_change.cc
          ${tiering}/debts.cc ${tiering}/era_gate.cc
          ${tiering}/tier.cc
          ${src}/broker/replica/log_claim.cc ${src}/kraft/raft/internal/restored_voters.cc
          ${src}/broker/coordinator/commit_gate.cc ${links}/links/term_ends.cc
          ${links}/linker/abort_markers.cc ${links}/linker/cut_failover.cc
          ${links}/linker/group_copier.cc ${links}/linker/loop_links_cut.cc
          ${src}/platform/config/protection_rules.cc
          ${src}/features/key_erasure/eraser/copy_search.cc
          ${links}/links/cut_plan.cc ${links}/links/epoch_plan.cc
          ${links}/links/mirror_plan.cc ${links}/links/settings_plan.cc
          ${links}/link_verify/verify.cc
          ${backup}/restore_cut.cc ${backup}/restore_plan.cc
          ${backup}/status.cc ${backup}/take_over.cc
  DEPS sim)
target_compile_definitions(sim_planted_test PRIVATE MOLDAU_PLANTED_BUGS)
# Optimised in full, these files take longer to compile than all of the test's worlds to run.
if(CMAKE_BUILD_TYPE STREQUAL "RelWithDebInfo")
  target_compile_options(sim_planted_test PRIVATE -O1 -g0 "SHELL:-mllvm -inline-threshold=25")
endif()
# By itself: else planted() is inlined wherever it is called, and nothing is left of it for the
# check that it is in this binary alone.
set_source_files_properties(planted_test.cc PROPERTIES SKIP_UNITY_BUILD_INCLUSION ON)
