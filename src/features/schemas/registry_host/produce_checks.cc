#include "registry_host/produce_checks.h"

#include <algorithm>
#include <string>
#include <utility>

#include <fmt/core.h>

#include "registry_host/produce_judge.h"
#include "replication/partition.h"
#include "replication/record_rules.h"
#include "rt/sleep.h"

namespace moldau::broker {
namespace {

// The batches that have queued behind a slow failure get its error, and do not each wait again.
constexpr std::chrono::milliseconds kLookupFailureHoldsFor{250};

// The questions of one loop's partitions to the registry's leader.
class PacedLookup {
 public:
  PacedLookup(SchemaLookup& lookup, rt::Loop& loop) : lookup_(&lookup), loop_(&loop) {}

  [[nodiscard]] SchemaLookup& lookup() const { return *lookup_; }
  [[nodiscard]] base::Instant now() const { return loop_->now(); }

  rt::Task<std::expected<KnownSchemaPtr, std::string>> ask(SchemaJudge::PendingLookup pending) {
    if (now() < free_at_) co_await rt::sleep_until(*loop_, free_at_);
    if (now() < fails_until_) co_return std::unexpected(failure_);
    const base::Instant asked = now();
    auto known = co_await lookup_->fetch(loop_, pending.name);
    if (!known && now() - asked >= kLookupFailureHoldsFor) {
      failure_ = known.error();
      fails_until_ = now() + kLookupFailureHoldsFor;
    } else if (!known || *known == nullptr || pending.cached) {
      free_at_ = std::max(free_at_, now()) + kPauseAfterFruitlessLookup;
    }
    co_return known;
  }

 private:
  SchemaLookup* lookup_;
  rt::Loop* loop_;
  base::Instant free_at_;
  base::Instant fails_until_;
  std::string failure_;
};

class SchemaBatchCheck final : public BatchCheck {
 public:
  SchemaBatchCheck(const SchemaDemands& demands, PacedLookup& leader)
      : leader_(&leader), judge_(demands, leader.lookup(), leader.now()) {}

  std::string_view objection(const record::CheckedRecord& record) override {
    const std::string_view why = judge_.objection(record);
    judge_.note_passing(*this);
    return why;
  }
  void begin(bool on_loop) override { judge_.begin(on_loop); }
  [[nodiscard]] bool needs_worker() const override { return judge_.needs_worker(); }
  [[nodiscard]] bool undecided() const override { return !judge_.pending_lookups().empty(); }

  rt::Task<std::expected<void, std::string>> fetch_missing(base::Instant deadline) override {
    for (std::size_t i = 0; i < judge_.pending_lookups().size(); ++i) {
      const SchemaJudge::PendingLookup pending = judge_.pending_lookups()[i];
      std::expected<KnownSchemaPtr, std::string> known =
          std::unexpected("The request's time has run out.");
      if (i == 0 || leader_->now() < deadline) known = co_await leader_->ask(pending);
      // While the leader is away, the cache offers again what it had before.
      if (!known && judge_.recall(pending.name, leader_->now())) continue;
      if (!known) {
        co_return std::unexpected(
            fmt::format("The topic demands schemas, and the registry has not told about {}: {}",
                        serde::describe(pending.name), known.error()));
      }
      judge_.learn(pending.name, *known);
      if (*known == nullptr) break;
    }
    judge_.clear_pending_lookups();
    judge_.note_passing(*this);
    co_return std::expected<void, std::string>();
  }

 private:
  PacedLookup* leader_;
  SchemaJudge judge_;
};

bool demands_schemas(const config::TopicConfig& topic) {
  return topic.key_schema != config::SchemaDemand::kNone ||
         topic.value_schema != config::SchemaDemand::kNone;
}

class SchemaRules final : public RecordRules {
 public:
  SchemaRules(const Partition& partition, PacedLookup& leader, bool has_acls)
      : partition_(&partition), leader_(&leader), has_acls_(has_acls) {}

  [[nodiscard]] std::unique_ptr<BatchCheck> new_check() override {
    const config::TopicConfig& topic = partition_->config();
    if (!demands_schemas(topic)) return nullptr;
    return std::make_unique<SchemaBatchCheck>(SchemaDemands{.topic = partition_->topic().view(),
                                                            .key = topic.key_schema,
                                                            .value = topic.value_schema,
                                                            .naming = topic.subject_naming,
                                                            .discreet = has_acls_},
                                              *leader_);
  }
  [[nodiscard]] bool reads_all_bytes() const override {
    const config::TopicConfig& topic = partition_->config();
    return topic.key_schema == config::SchemaDemand::kFull ||
           topic.value_schema == config::SchemaDemand::kFull;
  }

 private:
  const Partition* partition_;
  PacedLookup* leader_;
  bool has_acls_;
};

class ProduceChecks final : public PartitionFeature {
 public:
  ProduceChecks(SchemaLookup& lookup, rt::Loop& loop, bool has_acls)
      : leader_(lookup, loop), has_acls_(has_acls) {}

  void configure(Partition& partition) override {
    if (!demands_schemas(partition.config()) || partition.has_record_rules()) return;
    partition.set_record_rules(std::make_unique<SchemaRules>(partition, leader_, has_acls_));
  }

 private:
  PacedLookup leader_;
  bool has_acls_;
};

}  // namespace

std::unique_ptr<PartitionFeature> make_produce_checks(SchemaLookup& lookup, rt::Loop& loop,
                                                      bool has_acls) {
  return std::make_unique<ProduceChecks>(lookup, loop, has_acls);
}

}  // namespace moldau::broker
