#include "erasure_host/erasure_host.h"

#include <algorithm>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "apis/ask_partitions.h"
#include "apis/may.h"
#include "apis/response_sizes.h"
#include "base/key_hashes.h"
#include "base/number_text.h"
#include "base/text.h"
#include "config/link_settings.h"
#include "config/protection.h"
#include "config/share_settings.h"
#include "config/tier_settings.h"
#include "erasure/verdict.h"
#include "erasure/wipe_rule.h"
#include "erasure_host/topic_copies.h"
#include "link_state/promotion_history.h"
#include "link_state/topic_state.h"
#include "metadata/deletion_debts.h"
#include "metadata/reserved_topics.h"
#include "rt/call.h"
#include "rt/work.h"
#include "storage/aside_file.h"
#include "storage/erasure.h"
#include "wire/compact_logs_request.h"
#include "wire/compact_logs_response.h"

namespace moldau::broker {
namespace {

using CompactRequest = wire::CompactLogsRequest;
using CompactResponse = wire::CompactLogsResponse;

// Of one broker. It forgets the run that was silent for longest, which then waits for another wipe.
constexpr std::size_t kErasureRunsMax = 256;
// Of one response. The rest is counted.
constexpr std::size_t kLeftoversMax = 100;
// What one request reads of the trimmed records of a log. The next one goes on from there.
constexpr std::uint64_t kTrimmedSearchBytesMax = std::uint64_t{32} << 20;

struct ReplicaLook {
  CompactResponse::Replica told;
  std::string path;  // of its log, if that is open
  bool cleaning = false;
  bool hurried = false;
  std::uint64_t past_changes = 0;
  LeftObjects objects;
};

struct ErasureTerms {
  storage::ErasureGoal goal;
  base::Offset leader_offset{-1};
  const metadata::Partition* registration = nullptr;  // in an image that outlives the question
  bool tiered = false;
};
using ErasureQuestion = PartitionQuestion<ReplicaLook, ErasureTerms>;

rt::Task<ReplicaLook> erase_here(ApiContext* shard, base::TopicIdPartition id, ErasureTerms terms) {
  ReplicaLook look{.told = {.partition_index = id.partition, .obstacle = "its log is not open"}};
  Partition* partition = shard->partitions().find(id);
  if (partition == nullptr) co_return look;
  const Partition::Use use(*partition);
  if (!partition->failure().empty()) look.told.obstacle = partition->failure();
  if (!partition->live()) co_return look;
  const auto prepared = co_await partition->log()->prepare();
  if (!prepared) look.told.obstacle = prepared.error().message;
  if (!prepared || !partition->live()) co_return look;
  storage::Log& log = *partition->log();
  storage::ErasureProgress progress =
      storage::LogErasure(log).hurry(terms.goal, terms.leader_offset);
  const metadata::Replicas& isr = terms.registration->isr;
  const bool leads = partition->is_leader() && terms.registration->leader == shard->node_id();
  // A leader hears of a change of the ISR before the metadata has it.
  const bool in_sync =
      std::ranges::count(isr, shard->node_id()) > 0 &&
      partition->replica()->partition_epoch() <= terms.registration->partition_epoch;
  look = {.told = {.partition_index = id.partition,
                   .leads = leads,
                   .in_sync = in_sync,
                   .compacted = progress.compacted,
                   .obstacle = std::move(progress.obstacle),
                   .end_offset = log.end_offset(),
                   .segment_end = progress.segment_end},
          .path = log.path(),
          .cleaning = progress.cleaning,
          .hurried = !progress.compacted || log.cleaned_upto() < terms.leader_offset,
          .past_changes = log.past_changes()};
  if (!leads || !terms.tiered) co_return look;
  if (RemoteLog* remote = partition->remote_log(); remote != nullptr && progress.compacted) {
    look.objects = remote->erase(terms.goal);
  } else {
    look.objects.reason = base::TopicPartition{partition->topic(), id.partition}.to_string() +
                          ": its objects are replaced after its leader's compaction";
  }
  co_return look;
}

// A trim leaves its records in the segment in which the log now starts.
struct FirstSegment {
  std::vector<std::string> paths = {};  // with those before it that the log has yet to delete
  base::Offset log_start{0};
  base::Offset cleaned_upto{0};
  bool leads = false;
  std::string failure = {};
};
using TrimQuestion = PartitionQuestion<FirstSegment, bool>;

rt::Task<FirstSegment> first_segment_here(ApiContext* shard, base::TopicIdPartition id,
                                          bool /*terms*/) {
  Partition* partition = shard->partitions().find(id);
  if (partition == nullptr) co_return FirstSegment{};
  const Partition::Use use(*partition);
  if (!partition->live()) co_return FirstSegment{};
  FirstSegment first{.log_start = partition->log()->log_start_offset(),
                     .cleaned_upto = partition->log()->cleaned_upto(),
                     .leads = partition->is_leader()};
  if (first.log_start <= base::Offset(0)) co_return FirstSegment{};
  const std::string folder = partition->log()->path();
  // The journal may have records that the segment's file still lacks.
  auto flushed = co_await partition->log()->prepare();
  if (flushed && partition->live()) flushed = co_await partition->log()->flush();
  if (!flushed) co_return FirstSegment{.paths = {folder}, .failure = flushed.error().message};
  const auto files = co_await shard->loop().disk().list_files(folder);
  if (!files) co_return FirstSegment{.paths = {folder}, .failure = files.error().to_string()};
  for (const rt::FileEntry& file : *files) {
    const base::Offset begin(base::leading_integer(file.name).value_or(0));
    if (!file.name.ends_with(".log") || begin > first.log_start) continue;
    first.paths.push_back(folder + "/" + file.name);
  }
  co_return first;
}

// The reason is empty if no trimmed record of the segment has a value of the keys.
rt::Task<storage::LeftFile> search_trimmed(rt::Loop* loop, FirstSegment segment, std::string path,
                                           storage::DroppedSearch search, std::string remedy) {
  using storage::LeftFile;
  const auto failed = [&path](const std::string& why) {
    return LeftFile{.reason = path + " cannot be searched: " + why};
  };
  if (!segment.failure.empty()) co_return failed(segment.failure);
  const auto keys = std::make_shared<const base::KeyHashes>(search.salt, search.key_hashes.span());
  // Compaction writes the file anew.
  std::uint64_t& searched =
      (*search.searched)[path + " " + std::to_string(segment.cleaned_upto.value())];
  for (const std::uint64_t upto = searched + kTrimmedSearchBytesMax; searched < upto;) {
    auto read = co_await storage::read_aside(loop, path, searched);
    if (!read) co_return failed(read.error().message);
    const std::size_t kept = std::erase_if(read->batches, [&segment](const auto& batch) {
      return batch.header().base_offset >= segment.log_start;
    });
    if (read->batches.empty()) co_return LeftFile{};
    const auto found = co_await rt::run_work(*loop, [keys, batches = std::move(read->batches)] {
      return storage::has_value_of(*keys, batches);
    });
    if (!found) co_return failed(found.error().message);
    if (*found) {
      co_return LeftFile{
          .reason = path + " keeps trimmed records, and has a value of one of the keys. " + remedy,
          .lasting = true};
    }
    if (kept > 0) co_return LeftFile{};
    searched = read->end;
  }
  co_return LeftFile{.reason = path + " is being searched for the keys"};
}

config::Layers erasure_layers(const BrokerServices& broker, const metadata::Image& image) {
  using enum metadata::ResourceType;
  config::Layers layers = broker.config().layers;
  layers.set_dynamic(image.configs(kBroker, std::to_string(broker.node_id().value())),
                     image.configs(kBroker, ""));
  return layers;
}

config::TopicConfig erased_config(const BrokerServices& broker, const metadata::Image& image,
                                  const base::TopicName& topic) {
  return config::resolve_topic(erasure_layers(broker, image),
                               image.configs(metadata::ResourceType::kTopic, topic.view()));
}

// Why no key of the topic may be erased; empty if one may.
std::string erasure_ban(const metadata::Image& image, const base::TopicName& topic,
                        const config::TopicConfig& settings) {
  const config::Protection& protection = settings.protection;
  if (metadata::find_reserved(image, topic.view()) != nullptr) {
    return "the cluster writes " + topic.value() + " itself, so no key of it can be erased";
  }
  if (protection.is_held()) {
    return topic.value() + " is on hold (" + base::join(protection.holds) +
           "). No key can be erased until each hold is released with `moldau topic hold`";
  }
  if (protection.minimum.count() > 0) {
    return topic.value() + " keeps each record for " + std::string(config::kMinRetentionKey) + "=" +
           std::to_string(protection.minimum.count()) + ", so no key can be erased";
  }
  if (settings.cleanup_compact) return {};
  return topic.value() +
         " is not compacted, so no single key can be erased. Its records go by retention, or with "
         "`moldau topic trim " +
         topic.value() + " --before end`";
}

// The clusters that wrote the topic before a promotion or a restore.
void add_former_writers(const base::TopicId& id, const config::Values& settings,
                        CompactResponse& response) {
  const auto history =
      links::PromotionHistory::of(id, links::read_state(settings), response.cluster_id);
  for (const links::Term& term : history.terms()) {
    if (term.writer.empty() || term.writer == response.cluster_id ||
        std::ranges::count(response.copies, term.writer, &CompactResponse::Copy::name) > 0) {
      continue;
    }
    response.copies.push_back({.kind = "source", .name = term.writer});
  }
}

void describe_erased(const BrokerServices& broker, const metadata::Image& image,
                     const metadata::Topic& topic, const TopicCopies& made,
                     CompactResponse& response) {
  response.topic_id = topic.id;
  response.partition_count = static_cast<std::int32_t>(topic.partitions.size());
  for (const auto& [id, registration] : image.brokers()) response.brokers.push_back(id);
  for (const auto& [index, partition] : topic.partitions) {
    response.placement += 1 + std::int64_t{partition.partition_epoch.value()};
  }
  const config::Values& own = image.configs(metadata::ResourceType::kTopic, topic.name.view());
  const config::LinkState state = config::topic_link_of(own).state;
  response.read_only = state != config::LinkState::kOpen;
  response.fenced = state == config::LinkState::kFenced;
  for (const config::LinkReader& reader : config::link_readers_of(own)) {
    response.copies.push_back(
        {.kind = reader.merges ? "merge" : "mirror", .name = reader.cluster_id});
  }
  if (!response.read_only) add_former_writers(topic.id, own, response);
  const auto ban_of = [&](const base::TopicName& other) {
    return erasure_ban(image, other, erased_config(broker, image, other));
  };
  for (const base::TopicName& other : made.copies()) {
    response.copies.push_back(
        {.kind = std::string(erasure::kInTopic), .name = other.value(), .ban = ban_of(other)});
  }
  for (const TopicCopies::Suspect& other : made.suspects()) {
    response.suspects.push_back({.name = other.name,
                                 .ban = ban_of(other.name),
                                 .takes_letters = other.takes_letters,
                                 .fork_epoch = other.fork_epoch});
  }
}

template <class Left>
void add_leftovers(std::string_view place, const std::vector<Left>& all,
                   CompactResponse& response) {
  std::set<std::string_view> told;
  for (const Left& left : all) {
    if (left.reason.empty() || !told.insert(left.reason).second || told.size() > kLeftoversMax)
      continue;
    response.leftovers.push_back(
        {.place = std::string(place), .reason = left.reason, .lasting = left.lasting});
  }
  if (told.size() <= kLeftoversMax) return;
  response.leftovers.push_back(
      {.place = std::string(place),
       .reason = "and " + std::to_string(told.size() - kLeftoversMax) + " more"});
}

class ErasureHost final : public Feature {
 public:
  explicit ErasureHost(BrokerServices& broker) : broker_(&broker) {}

  void add_apis(ApiTable& table) override;
  // On loop 0. The principal may delete the topic.
  rt::Task<CompactResponse> compact(RequestContext context, CompactRequest request);

 private:
  struct Run {
    explicit Run(rt::Loop& loop) : turn(loop) {}
    [[nodiscard]] storage::DroppedSearch search_for(const CompactRequest& request) {
      return {.salt = request.run, .key_hashes = request.key_hashes, .searched = &searched};
    }

    base::Instant asked;
    erasure::WipeRule rule;
    storage::DiskErasure::Wipes wipes;
    storage::DroppedSearch::Positions searched;
    rt::Mutex turn;  // a client that has lost its connection asks again meanwhile
  };

  [[nodiscard]] std::shared_ptr<Run> run_of(const RequestContext& context,
                                            const CompactRequest& request);
  rt::Task<std::vector<ErasureQuestion>> ask_replicas(const metadata::Topic* topic,
                                                      const CompactRequest* request, bool tiered);
  rt::Task<> clear_disks(Run* run, const CompactRequest* request,
                         const std::vector<ErasureQuestion>* replicas, const TopicCopies* made,
                         CompactResponse* response);
  rt::Task<> search_trimmed_copies(const metadata::Image* image, const TopicCopies* made,
                                   storage::DroppedSearch search, CompactResponse* response);

  BrokerServices* broker_;
  std::map<std::pair<base::Uuid, base::TopicId>, std::shared_ptr<Run>> runs_;
};

std::shared_ptr<ErasureHost::Run> ErasureHost::run_of(const RequestContext& context,
                                                      const CompactRequest& request) {
  const std::pair key(request.run, request.topic_id);
  if (!runs_.contains(key)) {
    if (runs_.size() == kErasureRunsMax) {
      runs_.erase(
          std::ranges::min_element(runs_, {}, [](const auto& run) { return run.second->asked; }));
    }
    runs_[key] = std::make_shared<Run>(broker_->loop0());
    broker_->shard(0).audit().change(AuditKind::kChange, context,
                                     "began to erase keys from topic " + request.topic.value());
  }
  runs_[key]->asked = broker_->loop0().now();
  return runs_[key];
}

rt::Task<std::vector<ErasureQuestion>> ErasureHost::ask_replicas(const metadata::Topic* topic,
                                                                 const CompactRequest* request,
                                                                 bool tiered) {
  ApiContext& shard = broker_->shard(0);
  // A partition that was added since the first read has no offsets to reach.
  std::map<base::PartitionIndex, ErasureTerms> wanted;
  for (const auto& one : request->partitions) {
    if (topic->partitions.find(one.partition_index) == nullptr) continue;
    wanted[one.partition_index] = {.goal = {.start = one.start_offset, .end = one.end_offset},
                                   .leader_offset = one.leader_offset};
  }
  std::vector<ErasureQuestion> questions;
  for (const auto& [index, registration] : topic->partitions) {
    const auto located = locate(shard, topic, wire::ErrorCode::kNone, index);
    if (!located) continue;
    ErasureTerms& terms = wanted[index];
    terms.registration = &registration;
    terms.tiered = tiered;
    questions.push_back({.at = *located, .terms = terms});
  }
  questions = co_await ask_partitions(shard, std::move(questions), &erase_here);
  std::ranges::sort(questions, {}, [](const auto& one) { return one.at.id.partition; });
  co_return questions;
}

// The order matters: a compaction that has ended has left its files, which the listing then finds.
rt::Task<> ErasureHost::clear_disks(Run* run, const CompactRequest* request,
                                    const std::vector<ErasureQuestion>* replicas,
                                    const TopicCopies* made, CompactResponse* response) {
  const storage::DiskErasure disks(broker_->storage());
  erasure::BrokerLook look{.compacted = true, .placement = response->placement};
  storage::DiskErasure::OpenLogs logs;
  const bool hurried =
      std::ranges::any_of(*replicas, [](const auto& one) { return one.answer.hurried; });
  const bool lacks_cleaner = hurried && !disks.wake_cleaners();
  for (const ErasureQuestion& question : *replicas) {
    const ReplicaLook& replica = question.answer;
    auto& told = response->replicas.emplace_back(replica.told);
    if (lacks_cleaner && !told.compacted) told.obstacle = "log.cleaner.enable is false";
    look.compacted = look.compacted && told.compacted;
    look.past_changes += replica.past_changes;
    if (!replica.path.empty()) logs[replica.path] = replica.cleaning;
  }
  const auto files = co_await disks.clear_files(
      request->topic, std::move(logs), look.compacted, run->search_for(*request),
      [made](const base::TopicName& name) { return made->kin_of(name); });
  look.left_files = files.size();
  const erasure::WipeRule::Wipe wipe = run->rule.decide(look);
  if (wipe != erasure::WipeRule::Wipe::kBegun) run->wipes.clear();
  if (wipe == erasure::WipeRule::Wipe::kBegin) run->wipes = co_await disks.hurry_wipes();
  add_leftovers(erasure::kInFile, files, *response);
  add_leftovers(erasure::kInFile, co_await disks.unwiped(run->wipes), *response);
}

// No read of a copy shows what it has trimmed. Each leader speaks for the store too.
rt::Task<> ErasureHost::search_trimmed_copies(const metadata::Image* image, const TopicCopies* made,
                                              storage::DroppedSearch search,
                                              CompactResponse* response) {
  ApiContext& shard = broker_->shard(0);
  std::set<base::TopicName> names = made->copies();
  for (const TopicCopies::Suspect& other : made->suspects()) {
    if (other.takes_letters) names.insert(other.name);
  }
  std::vector<TrimQuestion> questions;
  for (const base::TopicName& name : names) {
    const metadata::Topic* topic = image->topic(name.view());
    for (const auto& [index, registration] : topic->partitions) {
      const auto located = locate(shard, topic, wire::ErrorCode::kNone, index);
      if (located) questions.push_back({.at = *located, .terms = false});
    }
  }
  questions = co_await ask_partitions(shard, std::move(questions), &first_segment_here);
  std::vector<storage::LeftFile> left;
  std::vector<TrimmedCopy> tiered;
  for (const TrimQuestion& question : questions) {
    const FirstSegment& first = question.answer;
    if (first.paths.empty() && !first.leads) continue;
    const metadata::Topic& topic = *image->topic(question.at.id.topic_id);
    const std::string remedy =
        erased_config(*broker_, *image, topic.name).cleanup_compact
            ? "Run `moldau topic erase " + topic.name.value() + " --if-exists` with these keys"
            : "Trim " + base::TopicPartition{topic.name, question.at.id.partition}.to_string() +
                  " to its end";
    if (first.leads && metadata::may_have_objects(*image, topic)) {
      tiered.push_back({.id = question.at.id, .log_start = first.log_start, .remedy = remedy});
    }
    for (const std::string& path : first.paths) {
      left.push_back(co_await search_trimmed(&broker_->loop0(), first, path, search, remedy));
    }
  }
  add_leftovers(erasure::kInFile, left, *response);
  if (RemoteStorage* store = shard.replicas().remote_storage()) {
    const auto objects = co_await store->search_trimmed(std::move(tiered), &search);
    add_leftovers(erasure::kInStore, objects, *response);
  }
}

rt::Task<CompactResponse> ErasureHost::compact(RequestContext context, CompactRequest request) {
  using enum wire::ErrorCode;
  CompactResponse response{.broker_id = broker_->node_id(), .cluster_id = broker_->cluster_id()};
  const auto refuse = [&response](wire::ErrorCode code, std::string message) {
    response.error_code = code;
    response.error_message = std::move(message);
    return response;
  };
  // Behind one address, the entry gets the request for a broker that is away.
  if ((request.broker_id != base::kNoBroker && request.broker_id != broker_->node_id()) ||
      !broker_->serving()) {
    co_return refuse(kBrokerNotAvailable, "it is away, and may have records of the topic");
  }
  const ImagePtr image = broker_->image();
  const metadata::Topic* topic = image->topic(request.topic.view());
  if (topic == nullptr) co_return refuse(kUnknownTopicOrPartition, "the topic does not exist");
  if (topic->id != request.topic_id) {
    co_return refuse(kInconsistentTopicId, "the topic was deleted and created again");
  }
  const config::TopicConfig settings = erased_config(*broker_, *image, topic->name);
  if (std::string ban = erasure_ban(*image, topic->name, settings); !ban.empty()) {
    broker_->shard(0).audit().topic_refusal(context, "delete", topic->name.view(), ban);
    co_return refuse(kPolicyViolation, std::move(ban));
  }
  const TopicCopies made(
      *image, *topic,
      config::resolve_share_group(erasure_layers(*broker_, *image), {}).dead_letter_prefix);
  describe_erased(*broker_, *image, *topic, made, response);
  response.batch_bytes_max = std::min(settings.message_bytes_max, settings.segment_bytes);
  response.min_compaction_lag_ms = settings.min_compaction_lag.count();
  if (request.run.is_zero()) co_return response;
  const std::shared_ptr<Run> run = run_of(context, request);
  const auto turn = co_await run->turn.lock();
  RemoteStorage* store = broker_->shard(0).replicas().remote_storage();
  const bool tiered =
      store != nullptr && config::is_tiered(topic->name.view(), settings, store->enabled());
  const auto replicas = co_await ask_replicas(topic, &request, tiered);
  co_await search_trimmed_copies(image.get(), &made, run->search_for(request), &response);
  co_await clear_disks(run.get(), &request, &replicas, &made, &response);
  std::vector<LeftObjects> objects;
  if (store != nullptr && !replicas.empty() && replicas.front().answer.told.leads &&
      replicas.front().at.id.partition == base::PartitionIndex(0)) {
    const storage::DroppedSearch keys = run->search_for(request);
    FoundBeside found =
        co_await store->search_beside({.id = topic->id,
                                       .tiered_partitions = tiered ? topic->partitions.size() : 0,
                                       .names = made.names(),
                                       .deleted = made.deleted(),
                                       .keys = &keys});
    objects = std::move(found.left);
    for (std::string& cluster : found.restorers) {
      response.copies.push_back({.kind = "restore", .name = std::move(cluster)});
    }
  }
  for (const ErasureQuestion& replica : replicas) objects.push_back(replica.answer.objects);
  add_leftovers(erasure::kInStore, objects, response);
  co_return response;
}

rt::Task<CompactResponse> compact_logs(ErasureHost* host, ApiContext* shard, RequestContext context,
                                       CompactRequest request) {
  // The response tells whether files have values of the keys.
  if (!may(*shard, context, Operation::kDelete, request.topic) ||
      (!request.key_hashes.empty() && !may(*shard, context, Operation::kRead, request.topic))) {
    co_return CompactResponse{
        .error_code = wire::ErrorCode::kTopicAuthorizationFailed,
        .error_message = "an erasure needs the permissions Read and Delete on the topic"};
  }
  co_return co_await rt::call(shard->loop(), shard->broker().loop0(),
                              host->compact(std::move(context), std::move(request)));
}

void ErasureHost::add_apis(ApiTable& table) {
  table.add(
      listing(&sizes::of_topics, routed(Routing::kNamedNode, by_broker<&compact_logs>(this))));
}

}  // namespace

std::unique_ptr<Feature> make_erasure_host(BrokerServices& broker) {
  return std::make_unique<ErasureHost>(broker);
}

}  // namespace moldau::broker
