// moldau link verify.
#include <algorithm>
#include <iostream>
#include <utility>

#include "base/base64.h"
#include "base/text.h"
#include "base/utf8.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/progress_line.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/link/link.h"
#include "link_verify/verify.h"

namespace moldau::cmd {
namespace {

using link_verify::TopicVerdict;

std::string verdict_word(const TopicVerdict& verdict) {
  switch (verdict.kind) {
    case TopicVerdict::Kind::kEqual:
      return "equal";
    case TopicVerdict::Kind::kDifferent:
      return "different";
    case TopicVerdict::Kind::kFailed:
      return "failed";
    case TopicVerdict::Kind::kLeftOut:
      return "left-out";
  }
  return "";
}

boost::json::object verdict_document(const TopicVerdict& verdict) {
  const link_verify::Outcome& outcome = verdict.outcome;
  boost::json::object told{{"name", verdict.name.value()},
                           {"result", verdict_word(verdict)},
                           {"unit", verdict.is_table ? "keys" : "records"},
                           {"compared", outcome.compared},
                           {"behind", outcome.behind},
                           {"deleted", outcome.deleted},
                           {"newer_here", outcome.newer_here},
                           {"problem", nullptr},
                           {"difference", nullptr}};
  if (!verdict.why.empty()) told["problem"] = verdict.why;
  boost::json::array missing;
  for (const link_verify::Missing& one : verdict.missing) {
    missing.push_back(boost::json::object{
        {"partition", one.partition.value()},
        {"origin",
         one.cluster_id.empty() ? boost::json::value() : boost::json::value(one.cluster_id)},
        {"missing_at", one.lack.side == link_verify::Side::kCopy ? "here" : "source"},
        {"records", one.lack.records},
        {"first_offset", one.lack.first.value()},
        {"last_offset", one.lack.last.value()}});
  }
  told["missing"] = std::move(missing);
  if (!outcome.difference) return told;
  const auto or_null = [](base::Offset offset) {
    return offset == base::kNoOffset ? boost::json::value() : boost::json::value(offset.value());
  };
  boost::json::object difference{{"partition", verdict.partition.value()},
                                 {"source_offset", or_null(outcome.difference->source_offset)},
                                 {"offset", or_null(outcome.difference->offset)},
                                 {"what", outcome.difference->what}};
  if (verdict.key && base::is_valid_utf8(*verdict.key)) {
    difference["key"] = *verdict.key;
  } else if (verdict.key) {
    difference["key_base64"] = base::to_base64(*verdict.key);
  }
  told["difference"] = std::move(difference);
  return told;
}

std::string verdict_sentence(const TopicVerdict& verdict) {
  constexpr std::size_t kKeyBytesShownMax = 200;
  const std::optional<link_verify::Difference>& found = verdict.outcome.difference;
  if (!found && verdict.kind == TopicVerdict::Kind::kEqual && verdict.is_table &&
      verdict.outcome.newer_here > 0) {
    return printable(verdict.why) + (verdict.why.empty() ? "" : " ") +
           base::counted(verdict.outcome.newer_here, "key has", "keys have") +
           " a later write here than at the source. The link in the other direction "
           "copies those: verify it there.";
  }
  if (!found) return printable(verdict.why);
  std::string text = "partition " + std::to_string(verdict.partition.value());
  if (verdict.key) text += ", key " + escaped(verdict.key->substr(0, kKeyBytesShownMax));
  if (found->source_offset != base::kNoOffset) {
    text += ", offset " + std::to_string(found->source_offset.value()) + " at the source";
  }
  if (found->offset != base::kNoOffset) {
    text += ", offset " + std::to_string(found->offset.value()) + " here";
  }
  return text + ". " + found->what;
}

void print_verdicts(const std::vector<TopicVerdict>& verdicts) {
  const auto count = [](std::int64_t number) {
    return human_count(static_cast<std::uint64_t>(number));
  };
  Table table({"TOPIC", "RESULT", "UNIT", ">COMPARED", ">BEHIND", ">DELETED"});
  for (const TopicVerdict& one : verdicts) {
    table.add({one.name.value(), verdict_word(one), one.is_table ? "keys" : "records",
               count(one.outcome.compared), count(one.outcome.behind), count(one.outcome.deleted)});
  }
  table.print();
  for (const TopicVerdict& verdict : verdicts) {
    for (const link_verify::Missing& one : verdict.missing) {
      std::cout << escaped(verdict.name.value()) << ": partition " << one.partition.value() << ". "
                << printable(one.what) << "\n";
    }
    const std::string text = verdict.missing.empty() ? verdict_sentence(verdict) : "";
    if (!text.empty()) std::cout << escaped(verdict.name.value()) << ": " << text << "\n";
  }
}

}  // namespace

rt::Task<int> verify_link(client::Cluster* cluster, const LinkOptions* options) {
  ProgressLine line(cluster->loop(), true);
  const auto show = [&line](const link_verify::Progress& now) {
    if (!line.due()) return;
    line.show({.records = now.records, .bytes = now.bytes},
              ", partition " + std::to_string(now.partitions_done + 1) + " of " +
                  std::to_string(now.partitions) + ", " + escaped(now.topic.value()));
  };
  const std::vector<base::TopicName> named(options->topics.begin(), options->topics.end());
  const auto verdicts = co_await link_verify::verify_link(cluster, options->name, named, show);
  line.clear();
  if (!verdicts) co_return failed(verdicts.error());
  if (options->client.json) {
    boost::json::array topics;
    for (const TopicVerdict& verdict : *verdicts) topics.push_back(verdict_document(verdict));
    print_json(boost::json::object{{"link", options->name}, {"topics", std::move(topics)}});
  } else {
    print_verdicts(*verdicts);
  }
  const auto with = [&verdicts](TopicVerdict::Kind kind) {
    return std::ranges::count(*verdicts, kind, &TopicVerdict::kind);
  };
  const auto equal = with(TopicVerdict::Kind::kEqual);
  const auto excused = named.empty() ? with(TopicVerdict::Kind::kLeftOut) : 0;
  if (equal > 0 && equal + excused == std::ssize(*verdicts)) co_return kExitDone;
  const auto different = with(TopicVerdict::Kind::kDifferent);
  const auto unknown = std::ssize(*verdicts) - equal - excused - different;
  print_error(different + unknown == 0
                  ? "the link has no topic that can be compared"
                  : base::counted(different, "topic differs from its", "topics differ from their") +
                        " source, and " + std::to_string(unknown) + " could not be compared");
  co_return kExitFailed;
}

}  // namespace moldau::cmd
