// Asks Apache Kafka and Moldau the same, and compares what they answer. run.py starts both brokers.
//   differential ALLOWED KAFKA_PORT KAFKA_FOLDER MOLDAU_PORT MOLDAU_FOLDER [SEED]
// Without a seed all of the usual ones run, and the list of allowed differences has to be exact.
#include <cstdio>
#include <cstdlib>
#include <fstream>
#include <sstream>
#include <string>
#include <utility>
#include <vector>

#include <fmt/core.h>

#include "io/runtime.h"
#include "tests/kafka/differential/scripts.h"

namespace moldau::differential {
namespace {

constexpr std::uint64_t kUsualSeeds = 6;
// Of what is asked after them, which depends on what they have drawn.
constexpr std::uint64_t kNoSeed = 0;

struct Options {
  std::vector<Allowed> allowed;
  std::int32_t kafka_port = 0;
  std::string kafka_folder;
  std::int32_t moldau_port = 0;
  std::string moldau_folder;
  std::uint64_t seed = 0;
};

rt::Task<> run_world(Both& both, std::uint64_t seed, bool fresh) {
  World world(both, seed);
  if (fresh) co_await run_fresh(world);
  for (const auto script :
       {&run_cluster, &run_topics, &run_records, &run_groups, &run_configs, &run_admin, &run_topics,
        &run_frames, &run_settings, &run_quotas, &run_static_members, &run_consumer_groups,
        &run_transactions, &run_staged_offsets, &run_streams_groups, &run_hasty})
    co_await script(world);
}

rt::Task<int> run(io::Runtime& runtime, const Options& options) {
  rt::Loop& loop = runtime.loop(0);
  Side kafka(loop, options.kafka_port, options.kafka_folder);
  Side moldau(loop, options.moldau_port, options.moldau_folder);
  Report report(options.allowed);
  Both both(kafka, moldau, report);
  if (!co_await both.open()) {
    std::fputs("a broker does not say which versions it serves\n0 passed, 1 failed\n", stderr);
    co_return EXIT_FAILURE;
  }
  const bool whole = options.seed == 0;
  const std::uint64_t first = whole ? 1 : options.seed;
  const std::uint64_t last = whole ? kUsualSeeds : options.seed;
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    report.begin_seed(seed);
    const std::size_t before = report.exchanges();
    co_await run_world(both, seed, seed == first);
    std::fputs(fmt::format("seed {}: {} requests\n", seed, report.exchanges() - before).c_str(),
               stdout);
  }
  for (std::uint64_t seed = first; seed <= last; ++seed) {
    report.begin_seed(seed);
    World world(both, seed);
    co_await run_share_groups(&world);
    co_await run_share_fetches(&world);
  }
  if (whole) {
    report.begin_seed(kNoSeed);
    World rest(both, kNoSeed);
    co_await ask_unasked(rest);
    for (std::string& test : both.unasked()) report.miss(std::move(test));
  }
  co_return report.print(whole) ? EXIT_SUCCESS : EXIT_FAILURE;
}

int start(const std::vector<std::string>& arguments) {
  std::ifstream file(arguments[0]);
  std::ostringstream text;
  text << file.rdbuf();
  auto allowed = parse_allowed(text.str());
  if (!file || !allowed) {
    const std::string why = allowed ? "cannot be read" : allowed.error();
    std::fputs((arguments[0] + ": " + why + "\n0 passed, 1 failed\n").c_str(), stderr);
    return EXIT_FAILURE;
  }
  const Options options{
      .allowed = std::move(*allowed),
      .kafka_port = std::atoi(arguments[1].c_str()),
      .kafka_folder = arguments[2],
      .moldau_port = std::atoi(arguments[3].c_str()),
      .moldau_folder = arguments[4],
      .seed = arguments.size() > 5 ? std::strtoull(arguments[5].c_str(), nullptr, 10) : 0};
  io::RuntimeOptions one_loop;
  one_loop.cores = 1;
  one_loop.disk = io::DiskBackend::kWorkers;
  auto runtime = io::Runtime::create(one_loop);
  if (!runtime) return EXIT_FAILURE;
  return (*runtime)->run(run(**runtime, options));
}

}  // namespace
}  // namespace moldau::differential

int main(int count, char** values) {
  const std::vector<std::string> arguments(values + 1, values + count);
  if (arguments.size() == 5 || arguments.size() == 6) {
    return moldau::differential::start(arguments);
  }
  std::fputs("differential ALLOWED KAFKA_PORT KAFKA_FOLDER MOLDAU_PORT MOLDAU_FOLDER [SEED]\n",
             stderr);
  return 2;
}
