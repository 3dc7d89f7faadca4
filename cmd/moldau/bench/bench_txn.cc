// moldau bench txn: producers that commit one small transaction after the other.
#include "cmd/moldau/bench/bench_txn.h"

#include <algorithm>
#include <iostream>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "client/transactional_producer.h"
#include "cmd/moldau/common/client_options.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/topic_lookup.h"
#include "cmd/moldau/usage/value_checks.h"
#include "rt/scope.h"

namespace moldau::cmd {
namespace {

struct TxnBenchOptions {
  ClientOptions client;
  std::string topic = "bench";
  std::size_t producers = 1;
  std::size_t records = 10;
  std::size_t size = 100;
  double seconds = 10;
  double warmup = 1;
};

struct TxnLoad {
  const TxnBenchOptions* options = nullptr;
  client::TopicInfo topic;
  std::size_t ready = 0;  // producers that have committed once; then the clock starts
  base::Instant counts_from = base::kNever;
  base::Instant ends = base::kNever;
  std::uint64_t committed = 0;
  std::vector<base::Duration> times;  // of those that count, from the first record to the commit
  std::optional<client::ClientError> failure;
};

base::Duration txn_bench_time(double seconds) {
  return std::chrono::duration_cast<base::Duration>(std::chrono::duration<double>(seconds));
}

rt::Task<client::ClientResult<void>> commit_until_end(rt::Loop* loop, TxnLoad* load,
                                                      client::TransactionalProducer* producer) {
  CO_TRY(co_await producer->init());
  const std::string value(load->options->size, 'v');
  for (bool first = true; loop->now() < load->ends && !load->failure; first = false) {
    const base::Instant began = loop->now();
    for (std::size_t i = 0; i < load->options->records; ++i) {
      const base::PartitionIndex partition(
          static_cast<std::int32_t>(i % load->topic.partitions.size()));
      CO_TRY(
          co_await producer->send(load->topic.name, {.value = base::as_bytes(value)}, partition));
    }
    CO_TRY(co_await producer->commit());
    ++load->committed;
    const base::Instant now = loop->now();
    if (now >= load->counts_from && now < load->ends) load->times.push_back(now - began);
    if (first && ++load->ready == load->options->producers) {
      load->counts_from = now + txn_bench_time(load->options->warmup);
      load->ends = load->counts_from + txn_bench_time(load->options->seconds);
    }
  }
  co_return {};
}

rt::Task<> run_txn_producer(client::Cluster* shared, TxnLoad* load, std::size_t number) {
  // With connections of its own, as an application's producer has.
  client::Cluster cluster(shared->loop(), shared->options());
  client::TransactionalProducer producer(
      cluster, {.id = base::TransactionalId("moldau-bench-" + std::to_string(number))});
  const auto done = co_await commit_until_end(&cluster.loop(), load, &producer);
  if (!done && !load->failure) load->failure = done.error();
  co_await producer.close();
  co_await cluster.close();
}

void report_txn_load(TxnLoad& load) {
  std::ranges::sort(load.times);
  const auto at = [&](std::size_t percent) {
    return load.times.empty() ? base::Duration(0) : load.times[load.times.size() * percent / 100];
  };
  const double rate = static_cast<double>(load.times.size()) / load.options->seconds;
  if (load.options->client.json) {
    using Milliseconds = std::chrono::duration<double, std::milli>;
    print_json(boost::json::object{{"transactions", load.committed},
                                   {"transactions_per_second", rate},
                                   {"p50_ms", Milliseconds(at(50)).count()},
                                   {"p99_ms", Milliseconds(at(99)).count()}});
    return;
  }
  std::cout << human_count(static_cast<std::uint64_t>(rate)) << " transactions a second; p50 "
            << human_duration(at(50)) << ", p99 " << human_duration(at(99)) << "\n";
}

rt::Task<int> bench_txns(client::Cluster* cluster, const TxnBenchOptions* options) {
  auto topic = co_await find_or_create_topic(cluster, base::TopicName(options->topic));
  if (!topic) co_return failed(topic.error());
  TxnLoad load{.options = options, .topic = std::move(*topic)};
  rt::Scope producers(cluster->loop());
  for (std::size_t i = 0; i < options->producers; ++i) {
    producers.spawn(run_txn_producer(cluster, &load, i));
  }
  co_await producers.join();
  if (load.failure) co_return failed(*load.failure);
  report_txn_load(load);
  co_return kExitDone;
}

}  // namespace

void add_bench_txn(CLI::App& bench, Action& action) {
  const auto options = std::make_shared<TxnBenchOptions>();
  CLI::App* command = add_client_command(
      bench, "txn", "Commit transactions; latency from the first record to the commit", options,
      &bench_txns, action);
  command
      ->add_option("--topic,-t", options->topic,
                   "Topic to write to, round-robin; it is not deleted afterwards")
      ->capture_default_str();
  command
      ->add_option("--clients,--producers", options->producers,
                   "Producers, with the transactional ids moldau-bench-0 and so on")
      ->capture_default_str()
      ->check(above_zero());
  command->add_option("--records,-n", options->records, "Records of each transaction")
      ->capture_default_str()
      ->check(above_zero());
  command->add_option("--size,-s", options->size, "Bytes of a record's value")
      ->capture_default_str();
  command->add_option("--seconds", options->seconds, "How long to count")
      ->capture_default_str()
      ->check(above_zero());
  command->add_option("--warmup", options->warmup, "Seconds before that")
      ->capture_default_str()
      ->check(zero_or_more());
  command->footer("Example:\n  moldau bench txn --topic orders-test --producers 32 --json");
}

}  // namespace moldau::cmd
