#include "sim/scenario/erasures.h"

#include <algorithm>
#include <memory>
#include <string>
#include <vector>

#include "base/result.h"
#include "client/admin.h"
#include "client/producer.h"
#include "client/topic_fork.h"
#include "eraser/eraser.h"
#include "eraser/key_search.h"
#include "sim/scenario/errand.h"
#include "sim/scenario/operations.h"
#include "sim/scenario/patient_client.h"
#include "sim/scenario/plan.h"
#include "sim/scenario/tiered_cluster.h"
#include "sim/scenario/topic_outcome.h"
#include "sim_runtime/file_system.h"

namespace moldau::sim {
namespace {

using namespace std::chrono_literals;

constexpr std::uint64_t kErasureStream = 0x6572617365000000ULL;
constexpr std::int32_t kPeoplePartitions = 2;
constexpr int kErasedPeople = 3;
constexpr int kErasureAttemptsMax = 6;

base::TopicName people_topic() { return base::TopicName(kCompactedTopic); }
std::string person_key(int person) { return "person-" + std::to_string(person); }
std::string person_value(int person) { return "<the secret of " + person_key(person) + ">"; }

rt::Task<client::ClientResult<bool>> create_people(client::Cluster* cluster, TopicConfigs configs) {
  client::Admin admin(*cluster);
  const auto outcomes = CO_TRY(co_await admin.create_topics(
      {{.name = people_topic(), .partitions = kPeoplePartitions, .configs = std::move(configs)}}));
  co_return is_created(outcomes.front());
}

// Each person that is not erased yet gets one more value in each partition.
rt::Task<client::ClientResult<bool>> write_people(client::Cluster* cluster, int first) {
  client::Producer producer(*cluster, {});
  client::ClientResult<void> sent;
  for (int i = first * kPeoplePartitions; i < (kErasedPeople + 1) * kPeoplePartitions && sent;
       ++i) {
    const std::string key = person_key(i / kPeoplePartitions);
    const std::string value = person_value(i / kPeoplePartitions);
    sent = co_await producer.send(people_topic(),
                                  {.timestamp = cluster->loop().wall_now(),
                                   .key = base::as_bytes(key),
                                   .value = base::as_bytes(value)},
                                  base::PartitionIndex(i % kPeoplePartitions));
  }
  if (sent) sent = co_await producer.flush();
  co_await producer.close();
  CO_TRY(sent);
  co_return true;
}

rt::Task<client::ClientResult<bool>> fork_people(client::Cluster* cluster, base::TopicName source,
                                                 base::TopicName name) {
  CO_TRY(co_await client::fork_topic(cluster, {.source = source, .name = name}));
  co_return true;
}

// A response that was lost makes the topic unknown to the next request.
rt::Task<client::ClientResult<bool>> delete_fork(client::Cluster* cluster, base::TopicName name) {
  const auto outcomes = CO_TRY(co_await client::Admin(*cluster).delete_topics({name}));
  const auto& result = outcomes.at(0).result;
  if (!result && result.error().code != wire::ErrorCode::kUnknownTopicOrPartition) {
    co_return std::unexpected(result.error());
  }
  co_return true;
}

// In how many partitions the person has a value.
rt::Task<client::ClientResult<std::size_t>> find_person(client::Cluster* cluster, int person) {
  std::vector<eraser::Key> keys{{.bytes = person_key(person)}};
  CO_TRY(co_await eraser::search_keys(cluster, people_topic(), {}, &keys, &eraser::note_key));
  co_return keys.front().partitions.size();
}

ClusterShape erasure_shape(base::Rng& rng) {
  ClusterShape shape{.light_load = true, .table = true};
  add_tier_settings(shape, false, rng);
  return shape;
}

class ErasureWorld {
 public:
  explicit ErasureWorld(const WorldOptions& options)
      : rng_(options.seed ^ kErasureStream),
        tiered_(options.seed % 3 != 0),
        world_(options, erasure_shape(rng_)),
        tier_(world_, rng_) {}

  WorldReport run() {
    return world_.run_then([this] { return script(); }, [] {});
  }

 private:
  Trial& trial() { return world_.trial(); }

  client::ClusterOptions operator_client() {
    client::ClusterOptions options = patient_client(trial().world(), "moldau-operator");
    options.channel.request_timeout = 8s;
    options.call_timeout = 30s;
    return options;
  }

  // The files and objects with the person's value.
  std::vector<std::string> holders(int person) {
    const std::string value = person_value(person);
    std::vector<std::string> found;
    for (std::size_t server = 0; server < world_.servers().size(); ++server) {
      Node& machine = world_.servers().machine(server);
      for (const std::string& disk : world_.servers().setup().servers[server].disks) {
        for (const std::string& path : machine.files(disk)) {
          const FileContent& content = (*machine.file_system().find(path))->content;
          std::vector<std::byte> bytes(content.size());
          static_cast<void>(content.read(0, bytes));
          if (base::as_text(bytes).contains(value)) found.push_back(path);
        }
      }
    }
    for (const auto& [key, object] : tier_.bucket().objects()) {
      if (object.bytes.text().contains(value)) found.push_back("object " + key);
    }
    return found;
  }

  bool is_gone(int person) {
    const std::vector<std::string> left = holders(person);
    if (!left.empty()) trial().problems().add("an erased value is in " + left.front());
    return left.empty();
  }

  base::TopicPartition some_partition() {
    const auto index = static_cast<std::int32_t>(rng_.below(kPeoplePartitions));
    return {people_topic(), base::PartitionIndex(index)};
  }

  bool begin_trouble() {
    const std::size_t brokers = world_.servers().brokers();
    const std::size_t server = rng_.below(brokers);
    if (rng_.chance(1, 3)) {
      std::vector<base::BrokerId> replicas;
      for (std::size_t i = 0; i < kReplicationFactor; ++i) {
        replicas.push_back(id_of_server((server + i) % brokers));
      }
      if (!reassign(world_, some_partition(), replicas)) return false;
    }
    if (rng_.chance(1, 4)) tier_.rule = uploads_are_slow();
    if (rng_.chance(1, 6)) tier_.rule = store_fails_with(BucketFault::kFail);
    if (rng_.chance(1, 4)) {
      world_.crash(server, power_or_process(rng_));
    } else if (rng_.chance(2, 3)) {
      const CrashKind kind = power_or_process(rng_);
      trial().world().after(up_to(rng_, 1s), [this, server, kind, erasing = erasing_] {
        if (!*erasing) return;
        trial().mark("crash during erasure");
        world_.crash(server, kind);
        trial().start();
      });
    }
    return true;
  }

  // False when the world has a problem. Otherwise the value is gone, or is only in files that the
  // receipt leaves to the operator.
  bool erase(int person) {
    std::string why;
    for (int attempt = 0; attempt < kErasureAttemptsMax; ++attempt) {
      erasing_ = std::make_shared<bool>(true);
      if (attempt == 0 && !begin_trouble()) return false;
      const auto receipt = run_errand(world_, operator_client(), "an erasure", &eraser::erase,
                                      {.topic = people_topic(),
                                       .keys = {{.bytes = person_key(person)}},
                                       .if_exists = attempt > 0,
                                       .execute = true,
                                       .wait = 15s});
      *erasing_ = false;
      tier_.rule = nullptr;
      if (!receipt) return false;
      if (*receipt && (*receipt)->erased) return stays_gone(person);
      trial().mark("erasure unfinished");
      why = *receipt ? (*receipt)->remaining.front().reason : receipt->error().message;
      if (*receipt && std::ranges::all_of((*receipt)->remaining, &is_set_aside)) {
        return names_all((*receipt)->remaining, person) && world_.heal();
      }
      if (!world_.heal() || (*receipt && !delete_named_fork((*receipt)->remaining))) return false;
    }
    trial().problems().add("an erasure does not end in a cluster that is well: " + why);
    return false;
  }

  // Sometimes only a deleted fork connects the one that stays with the topic.
  bool fork() {
    // The watch of the replicas knows a compacted topic by the start of its name.
    const base::TopicName first(people_topic().value() + "-then");
    const base::TopicName second(people_topic().value() + "-test");
    const auto make = [this](const base::TopicName& source, const base::TopicName& name) {
      fork_ = name;
      return demand_errand(world_, operator_client(), "a fork", &fork_people, source, name)
          .has_value();
    };
    if (!make(people_topic(), first)) return false;
    if (rng_.chance(1, 2)) return true;
    return make(first, second) &&
           demand_errand(world_, operator_client(), "a deletion", &delete_fork, first);
  }

  // As the receipt advises. The next erasure has to see to the fork's files and objects.
  bool delete_named_fork(const std::vector<erasure::Remaining>& remaining) {
    const auto has_value = [this](const erasure::Remaining& left) {
      return left.place == erasure::kInTopic && left.reason.starts_with(fork_.view()) &&
             left.reason.contains("has a value");
    };
    if (std::ranges::none_of(remaining, has_value)) return true;
    trial().mark("a fork has the value");
    return demand_errand(world_, operator_client(), "a deletion", &delete_fork, fork_).has_value();
  }

  static bool is_set_aside(const erasure::Remaining& left) {
    return left.reason.contains("Remove it when");
  }

  bool names_all(const std::vector<erasure::Remaining>& remaining, int person) {
    for (const std::string& path : holders(person)) {
      const auto names_it = [&path](const erasure::Remaining& left) {
        return path.starts_with(left.reason.substr(0, left.reason.find(' ')));
      };
      if (std::ranges::none_of(remaining, names_it))
        trial().problems().add("no receipt names " + path);
    }
    return trial().problems().empty();
  }

  // A removal that is not durable would bring the value back.
  bool stays_gone(int person) {
    trial().mark(tiered_ ? "key erased from the store" : "key erased");
    if (!is_gone(person)) return false;
    const std::size_t server = rng_.below(world_.servers().brokers());
    world_.crash(server, CrashKind::kPower);
    return is_gone(person) && world_.heal() && is_gone(person);
  }

  bool script() {
    TopicConfigs configs{{"cleanup.policy", "compact"},
                         {"remote.storage.enable", tiered_ ? "true" : "false"},
                         {"internal.segment.bytes", one_of(rng_, {"500", "100000"})},
                         {"file.delete.delay.ms", one_of(rng_, {"0", "3600000"})},
                         {"delete.retention.ms", one_of(rng_, {"0", "3600000"})}};
    if (!demand_errand(world_, operator_client(), "a creation", &create_people, configs))
      return false;
    const auto forked_before = static_cast<int>(rng_.below(2 * std::uint64_t{kErasedPeople}));
    for (int person = 0; person < kErasedPeople; ++person) {
      if (!demand_errand(world_, operator_client(), "a write", &write_people, person) ||
          !world_.run_up_to(6s)) {
        return false;
      }
      if (holders(person).empty())
        trial().problems().add("the search finds no value that is there");
      if ((person == forked_before && !fork()) || !erase(person)) return false;
    }
    const auto kept =
        demand_errand(world_, operator_client(), "a read", &find_person, kErasedPeople);
    if (kept && *kept != kPeoplePartitions)
      trial().problems().add("another key has lost its value");
    return trial().problems().empty();
  }

  base::Rng rng_;
  bool tiered_;
  ClusterWorld world_;
  TieredCluster tier_;
  base::TopicName fork_;
  std::shared_ptr<bool> erasing_;  // whether the attempt for which a crash is planned still runs
};

}  // namespace

WorldReport run_erasure(const WorldOptions& options) { return ErasureWorld(options).run(); }

}  // namespace moldau::sim
