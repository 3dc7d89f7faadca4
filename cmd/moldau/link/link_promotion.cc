// moldau link switchover|failover: prints what client/link_promotion.h claims, and no more.
#include "client/link_promotion.h"

#include <algorithm>
#include <chrono>
#include <iostream>
#include <set>
#include <utility>

#include "base/text.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/link/link.h"

namespace moldau::cmd {
namespace {

using client::PromotionOutcome;
using TopicRemarks = std::vector<client::TopicRemark>;
using GroupRemarks = std::vector<client::GroupRemark>;

constexpr std::size_t kFencedTopicsNamedMax = 20;
constexpr std::size_t kTopicsNamedMax = 5;
constexpr std::string_view kApplicationsPointer =
    "What each kind of application must do: moldau help docs/operating/failover.md#applications\n";

client::PromotionOrder order_of(const LinkOptions& options) {
  client::PromotionOrder order{.link = options.name,
                               .wait = std::chrono::duration_cast<base::Duration>(
                                   std::chrono::duration<double>(options.wait_seconds)),
                               .accepts_loss = options.accepts_loss};
  for (const std::string& topic : options.topics) order.topics.emplace_back(topic);
  return order;
}

boost::json::array names_document(const std::vector<base::TopicName>& topics) {
  boost::json::array names;
  for (const base::TopicName& name : topics) names.emplace_back(name.value());
  return names;
}

boost::json::array remarks_document(const TopicRemarks& remarks) {
  boost::json::array entries;
  for (const client::TopicRemark& one : remarks) {
    entries.push_back(boost::json::object{{"topic", one.topic.value()}, {"reason", one.reason}});
  }
  return entries;
}

boost::json::array remarks_document(const GroupRemarks& remarks) {
  boost::json::array entries;
  for (const client::GroupRemark& one : remarks) {
    boost::json::object entry{
        {"group", nullptr}, {"topic", one.topic.value()}, {"reason", one.reason}};
    if (one.group) entry["group"] = one.group->value();
    entries.push_back(std::move(entry));
  }
  return entries;
}

template <class Claims>
boost::json::object with_remarks(boost::json::object document, const Claims& claims) {
  document["topics_left_out"] = remarks_document(claims.topics_left_out);
  document["groups_left_out"] = remarks_document(claims.groups_left_out);
  document["doubts"] = remarks_document(claims.doubts);
  document["state_left_out"] = remarks_document(claims.state_left_out);
  document["losses"] = boost::json::value_from(claims.losses);
  return document;
}

void warn_of(const TopicRemarks& remarks, const std::string& between) {
  for (const client::TopicRemark& one : remarks)
    print_error("topic " + one.topic.value() + between + one.reason);
}

// A remark about a group comes with each of its topics.
void warn_once_of(const TopicRemarks& remarks) {
  std::set<std::string_view> said;
  for (const client::TopicRemark& one : remarks) {
    if (said.insert(one.reason).second) warn_of({one}, ": ");
  }
}

// Prints them on stderr, also with --json. Reports whether the command may exit with 0.
bool accepts(const LinkOptions& options, const std::vector<std::string>& losses) {
  for (const std::string& loss : losses) print_error(loss);
  return losses.empty() || options.accepts_loss;
}

int exit_after_promotion(const LinkOptions& options, const std::vector<std::string>& losses) {
  if (accepts(options, losses)) return kExitDone;
  print_error("the topics are written here now, but not whole: " +
              base::counted(losses.size(), "loss is", "losses are") +
              " named above. Repair that, or accept it with --accept-loss.");
  return kExitFailed;
}

void print_unread(const std::vector<base::TopicName>& topics, const std::string& advice) {
  if (topics.empty()) return;
  const bool is_one = topics.size() == 1;
  std::cout << base::counted(topics.size(), "topic") << (is_one ? ", " : ", such as ")
            << topics.front().value()
            << (is_one ? ", was not read to its end" : ", were not read to their ends")
            << " in this cluster, so damage there is not known. " << advice << "\n";
}

std::string some_topics(const std::vector<base::TopicName>& topics) {
  return base::join_some(topics, kTopicsNamedMax, &base::TopicName::view);
}

template <class Claims>
void warn_of_differences(const Claims& claims) {
  warn_once_of(claims.notes);
  if (!claims.topics_deleted.empty()) {
    print_error("the source has deleted " + some_topics(claims.topics_deleted) +
                ". The switchover leaves each such mirror read-only: delete it with moldau topic "
                "delete, or keep it with moldau link failover --topic.");
  }
  if (claims.topics_untrimmed.empty()) return;
  print_error(
      "the source has deleted old records of " + some_topics(claims.topics_untrimmed) +
      ", and they stay here. The groups continue behind them. If no consumer may get them, use "
      "moldau topic trim.");
}

using LinkAccess = decltype(wire::DescribeLinksResponse::Link::access);

rt::Task<LinkAccess> access_of_link(client::Cluster* cluster, std::string name) {
  auto link = co_await client::describe_one_link(cluster, std::move(name), false);
  co_return link ? std::move(link->access) : LinkAccess();
}

void warn_of_access(const LinkOptions& options, const LinkAccess& all) {
  for (const auto& access : all) {
    if (!access.problem.empty()) {
      print_error("the " + access.kind + " of the source may not all be copied. " + access.problem);
    }
    if (access.conflict_count <= 0) continue;
    print_error(std::to_string(access.conflict_count) + " of the " + access.kind +
                " here differ from the source's; see: moldau link describe " + options.name);
    for (const std::string& conflict : access.conflicts) print_error(conflict);
  }
}

boost::json::value seconds_or_null(std::optional<base::Milliseconds64> time) {
  if (!time) return nullptr;
  return static_cast<double>(time->count()) / 1000;
}

int promotion_goes_on(const LinkOptions& options, const std::string& trouble) {
  print_error("not done yet: " + trouble +
              " The brokers go on with it; see: moldau link describe " + options.name);
  return kExitFailed;
}

std::string fence_may_stand(const client::CancelClaims& claims) {
  const std::vector<base::TopicName>& topics = claims.unconfirmed;
  std::string text = "the source has not confirmed it, and may still refuse writes to " +
                     base::counted(topics.size(), "topic") +
                     ". The link lifts the fence when it reaches the source. To lift it "
                     "now, run at a source of Moldau: moldau link forget " +
                     claims.cluster_id;
  if (topics.size() > kFencedTopicsNamedMax) {
    return text + " --topic NAME, for each topic that is a mirror here";
  }
  for (const base::TopicName& topic : topics) text += " --topic " + topic.value();
  return text;
}

rt::Task<int> show_switchover_look(client::Cluster* cluster, const LinkOptions* options) {
  const auto look = co_await client::look_at_switchover(cluster, order_of(*options));
  if (!look) co_return failed(look.error());
  const bool possible = accepts(*options, look->losses) && look->obstacles.empty();
  const std::optional<std::int64_t> lag = look->lag_records;
  if (options->client.json) {
    boost::json::object document{{"link", options->name},
                                 {"possible", possible},
                                 {"topics", names_document(look->topics)},
                                 {"lag_records", nullptr},
                                 {"topics_unread", names_document(look->topics_unread)},
                                 {"topics_deleted", names_document(look->topics_deleted)},
                                 {"notes", remarks_document(look->notes)},
                                 {"topics_untrimmed", names_document(look->topics_untrimmed)},
                                 {"waits", remarks_document(look->waits)},
                                 {"obstacles", remarks_document(look->obstacles)}};
    if (lag) document["lag_records"] = *lag;
    print_json(with_remarks(std::move(document), *look));
    co_return possible ? kExitDone : kExitFailed;
  }
  std::cout << "A switchover of " << base::counted(look->topics.size(), "topic") << " would "
            << (possible ? "begin" : "be refused") << ". The lag is "
            << (lag ? human_count(static_cast<std::uint64_t>(*lag)) + " " +
                          base::plural(*lag, "record")
                    : "not known")
            << ". Nothing has changed.\n";
  print_unread(look->topics_unread, "To read them, run: moldau link verify " + options->name);
  warn_of(look->obstacles, " cannot go. ");
  for (const client::TopicRemark& one : look->waits) {
    print_error("it would wait" + (one.topic.empty() ? "" : " for topic " + one.topic.value()) +
                ", while the source takes no writes. " + one.reason);
  }
  // The option passes no obstacle.
  if (!look->losses.empty() && look->obstacles.empty() && !options->accepts_loss)
    print_error("repair each loss above, or accept them with --accept-loss.");
  warn_of_differences(*look);
  if (possible) warn_of_access(*options, co_await access_of_link(cluster, options->name));
  co_return possible ? kExitDone : kExitFailed;
}

rt::Task<int> cancel_running_switchover(client::Cluster* cluster, const LinkOptions* options) {
  const auto claims = co_await client::cancel_switchover(cluster, order_of(*options));
  if (!claims) co_return failed(claims.error());
  if (options->client.json) {
    print_json(boost::json::object{{"cancelled", claims->topics.size()},
                                   {"unconfirmed", names_document(claims->unconfirmed)}});
  } else {
    std::cout << base::counted(claims->topics.size(), "topic is a mirror", "topics are mirrors")
              << " again"
              << (claims->source_takes_writes() ? ", and the source takes writes again.\n" : ".\n");
  }
  if (claims->unconfirmed.empty()) co_return kExitDone;
  print_error(fence_may_stand(*claims));
  co_return kExitFailed;
}

const char* switched_records_text(const client::SwitchoverClaims& claims) {
  const bool has_all = (claims.offsets_carried || claims.copies_no_groups) &&
                       claims.losses.empty() && claims.topics_unread.empty();
  if (claims.nothing_lost) return has_all ? "Nothing was lost. " : "All records were copied. ";
  if (!claims.doubts.empty() || !claims.notes.empty()) return "";
  return claims.looked ? "All their records were copied, but other topics are left out. "
                       : "All their records were copied; the source was not asked for others. ";
}

void print_switched(const LinkOptions& options, const client::SwitchoverClaims& claims) {
  boost::json::array topics;
  Table table({"TOPIC", ">PARTITIONS", ">RECORDS"});
  for (const client::PromotedTopic& topic : claims.promoted) {
    boost::json::array ends;
    std::uint64_t records = 0;
    for (const base::Offset end : topic.ends) {
      ends.push_back(end.value());
      records += static_cast<std::uint64_t>(std::max<std::int64_t>(end.value(), 0));
    }
    table.add({topic.name.value(), std::to_string(topic.ends.size()), human_count(records)});
    topics.push_back(boost::json::object{{"name", topic.name.value()}, {"ends", std::move(ends)}});
  }
  if (options.client.json) {
    return print_json(with_remarks({{"link", options.name},
                                    {"topics", std::move(topics)},
                                    {"nothing_lost", claims.nothing_lost},
                                    {"topics_unread", names_document(claims.topics_unread)},
                                    {"topics_deleted", names_document(claims.topics_deleted)},
                                    {"notes", remarks_document(claims.notes)},
                                    {"topics_untrimmed", names_document(claims.topics_untrimmed)},
                                    {"offsets_carried", claims.offsets_carried}},
                                   claims));
  }
  table.print();
  std::cout << switched_records_text(claims)
            << "These topics are written here now: start their producers and consumers against "
               "this cluster.\n";
  print_unread(claims.topics_unread,
               "Keep the source's topics until moldau link verify has passed on the way back.");
  if (claims.copies_no_groups) {
    std::cout << "The link copies no offsets of groups.\n";
  } else if (!claims.offsets_carried) {
    std::cout << "The offsets of their groups were not all checked.\n";
  } else if (claims.groups_left_out.empty()) {
    std::cout << "The groups that the link chooses have the offsets that they had there.\n";
  }
  std::cout
      << "If there was a failover since a Kafka Streams application last ran here, remove its "
         "local state before you start it.\n"
      << kApplicationsPointer;
}

boost::json::object failed_over_document(const client::FailedOverTopic& failed) {
  boost::json::array partitions;
  for (std::size_t i = 0; i < failed.lost.size(); ++i) {
    boost::json::object entry{{"partition", i}, {"end", nullptr}, {"lost_records", nullptr}};
    if (i < failed.topic.ends.size()) entry["end"] = failed.topic.ends[i].value();
    if (const std::optional<std::int64_t>& lost = failed.lost[i]) entry["lost_records"] = *lost;
    partitions.push_back(std::move(entry));
  }
  return {{"name", failed.topic.name.value()},
          {"lost_records", failed.lost_records()},
          {"source_heard_seconds_ago", seconds_or_null(failed.source_heard_ago)},
          {"offsets_age_seconds", seconds_or_null(failed.offsets_age)},
          {"aborted_transactions", failed.aborted_transactions},
          {"at_cut", failed.at_cut},
          {"side_topic", failed.side_topic.empty() ? boost::json::value()
                                                   : boost::json::value(failed.side_topic)},
          {"partitions", std::move(partitions)}};
}

void print_cut(const client::FailoverClaims& claims) {
  const auto whole = std::ranges::count(claims.promoted, true, &client::FailedOverTopic::at_cut);
  for (const client::FailedOverTopic& failed : claims.promoted) {
    const std::string name = escaped(failed.topic.name.value());
    if (whole > 0 && !failed.at_cut) std::cout << name << ": it has not ended at the cut.\n";
    if (failed.side_topic.empty()) continue;
    std::cout << name << ": what lay beyond the cut counts as lost, and is kept in the topic "
              << escaped(failed.side_topic) << ".\n";
  }
  if (whole == std::ssize(claims.promoted)) {
    std::cout
        << "They end at a cut: in them each transaction is whole or absent"
        << (claims.copies_no_groups || !claims.groups_left_out.empty()
                ? ""
                : ", with the offsets that the link copies")
        << ".\nA group that commits outside of transactions may read records again. It may "
           "also be ahead of output that is lost or set aside, if it has members here or is a "
           "share group.\n";
    return;
  }
  std::cout << "Without a cut a transaction may have survived in only some of its partitions.\n"
               "The offsets of groups may be older or newer than the records, so exactly-once work "
               "of that time may repeat, or be skipped.\n";
}

void print_failed_over(const LinkOptions& options, const client::FailoverClaims& claims) {
  boost::json::array topics;
  Table table({"TOPIC", ">LOST-RECORDS", "SOURCE-LAST-HEARD", "GROUP-OFFSETS-AS-OF",
               ">ABORTED-TRANSACTIONS"});
  const auto ago = [](std::optional<base::Milliseconds64> time) {
    return time ? human_duration(*time) + " ago" : "not known";
  };
  for (const client::FailedOverTopic& failed : claims.promoted) {
    const std::int64_t lost = failed.lost_records();
    table.add({failed.topic.name.value(),
               lost == 0 && !failed.source_heard_ago
                   ? "?"
                   : human_count(static_cast<std::uint64_t>(lost)),
               ago(failed.source_heard_ago),
               claims.copies_no_groups ? "not copied" : ago(failed.offsets_age),
               std::to_string(failed.aborted_transactions)});
    topics.push_back(failed_over_document(failed));
  }
  if (options.client.json) {
    return print_json(with_remarks({{"link", options.name},
                                    {"topics", std::move(topics)},
                                    {"cut_age_seconds", seconds_or_null(claims.cut_age)},
                                    {"knows_source_topics", claims.knows_source_topics}},
                                   claims));
  }
  table.print();
  std::cout << "These topics are written here now. Whatever the source has taken since it was last "
               "heard of is lost too.\n";
  print_cut(claims);
  std::cout
      << "When the old cluster fails back, it puts the lost records into a side topic there.\n"
         "A group whose first commit the link has not seen has no offsets here: start it with "
         "auto.offset.reset=earliest, or it skips records.\n"
         "Records that were deleted at the source with moldau topic trim are still here: trim "
         "them again, unless a hold or a minimum protects them.\n"
         "Remove the local state of a Kafka Streams application before you start it here.\n"
         "A job with checkpoints, as in Flink or Spark, does not write its lost output again: "
         "start it from a checkpoint that is older than the loss.\n"
      << kApplicationsPointer;
  if (claims.knows_source_topics || !options.topics.empty()) return;
  std::cout << "The link does not know which other topics the source had.\n";
}

}  // namespace

rt::Task<int> switch_over(client::Cluster* cluster, const LinkOptions* options,
                          rt::StopToken interrupted) {
  if (options->flag) co_return co_await cancel_running_switchover(cluster, options);
  if (options->dry_run) co_return co_await show_switchover_look(cluster, options);
  const auto claims = co_await client::switch_over(cluster, order_of(*options), interrupted);
  if (!claims) co_return failed(claims.error());
  if (claims->outcome == PromotionOutcome::kUnderWay) {
    co_return promotion_goes_on(*options, claims->trouble);
  }
  if (claims->outcome == PromotionOutcome::kCancelled) {
    const bool confirmed = claims->cancelled.source_takes_writes();
    print_error(std::string("the switchover is cancelled") +
                (confirmed ? ", and the source takes writes again: " : ": ") + claims->trouble);
    if (!confirmed) print_error(fence_may_stand(claims->cancelled));
    co_return kExitFailed;
  }
  print_switched(*options, *claims);
  warn_of_differences(*claims);
  warn_of_access(*options, co_await access_of_link(cluster, options->name));
  const int status = exit_after_promotion(*options, claims->losses);
  co_return claims->outcome == PromotionOutcome::kDone ? status : kExitFailed;
}

rt::Task<int> fail_over(client::Cluster* cluster, const LinkOptions* options) {
  client::PromotionOrder order = order_of(*options);
  order.latest = options->flag;
  order.takes_over = options->takes_over;
  if (!order.latest) {
    const auto link = co_await client::describe_one_link(cluster, options->name, false);
    if (!link) co_return failed(link.error());
    if (const std::string cut = cut_text(*link); !cut.empty() && !options->client.json)
      std::cout << printable(cut) << "\n" << std::flush;
    for (const auto& topic : link->topics) {
      if (!order.topics.empty() && std::ranges::count(order.topics, topic.name) == 0) continue;
      for (const std::string& doubt : topic.cut_doubts)
        print_error("topic " + topic.name.value() + ": " + doubt);
    }
  }
  const auto claims = co_await client::fail_over(cluster, std::move(order));
  if (!claims) co_return failed(claims.error());
  if (claims->outcome != PromotionOutcome::kDone) {
    co_return promotion_goes_on(*options, claims->trouble);
  }
  print_failed_over(*options, *claims);
  for (const client::TopicRemark& one : claims->topics_left_out) {
    // A refused topic is named below, among the losses.
    const std::string loss = "Topic " + one.topic.value() + " is left out. " + one.reason;
    if (std::ranges::count(claims->losses, loss) == 0) warn_of({one}, " is left out. ");
  }
  warn_of(claims->doubts, " may lack records of the source. ");
  for (const client::GroupRemark& one : claims->groups_left_out) {
    if (!one.group) continue;
    print_error("group " + one.group->value() + " keeps its own offsets of topic " +
                one.topic.value() + ". " + one.reason);
  }
  warn_once_of(claims->state_left_out);
  const LinkAccess access = co_await access_of_link(cluster, options->name);
  warn_of_access(*options, access);
  if (!access.empty()) {
    print_error(
        "an ACL or a password that the source has revoked since it was last heard of still holds "
        "here. Revoke it here too.");
  }
  co_return exit_after_promotion(*options, claims->losses);
}

}  // namespace moldau::cmd
