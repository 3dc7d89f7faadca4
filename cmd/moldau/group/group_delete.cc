// moldau group delete: groups as a whole, or what they committed for some topics.
#include <iostream>
#include <map>

#include "client/group_admin.h"
#include "cmd/moldau/command.h"
#include "cmd/moldau/common/output.h"
#include "cmd/moldau/common/text_escape.h"
#include "cmd/moldau/group/group.h"

namespace moldau::cmd {
namespace {

namespace json = boost::json;
using client::ClientResult;
using CommittedOffsets = std::map<base::TopicPartition, base::Offset>;

// What the group has committed for the topics that --topic names. Each of them must have something,
// so that a misspelt name is no success.
rt::Task<ClientResult<CommittedOffsets>> offsets_to_delete(client::GroupAdmin& admin,
                                                           base::GroupId group,
                                                           const std::vector<std::string>& topics,
                                                           client::OffsetKind kind) {
  CommittedOffsets committed;
  for (const auto& said : CO_TRY(co_await admin.committed(group, kind))) {
    committed[said.partition] = said.offset;
  }
  const auto nothing_for = [&](const std::string& what) {
    return client::fail(wire::ErrorCode::kUnknownTopicOrPartition,
                        "group " + group.value() + " has committed nothing for " + what);
  };
  CommittedOffsets chosen;
  for (const std::string& text : topics) {
    const auto named = CO_TRY(parse_partitions(text));
    if (!named.empty() && kind == client::OffsetKind::kShareStart) {
      co_return client::fail(
          client::ClientErrorKind::kUsage,
          "--topic " + text +
              ": a share group's offsets are deleted for a whole topic; name no partitions");
    }
    for (const base::TopicPartition& partition : named) {
      const auto at = committed.find(partition);
      if (at == committed.end()) co_return nothing_for(partition.to_string());
      chosen.insert(*at);
    }
    if (!named.empty()) continue;
    bool any = false;
    for (const auto& entry : committed) {
      if (entry.first.topic.value() != text) continue;
      chosen.insert(entry);
      any = true;
    }
    if (!any) co_return nothing_for("topic " + text);
  }
  co_return chosen;
}

struct DeletedOffsets {
  CommittedOffsets offsets;
  client::OffsetKind kind = client::OffsetKind::kCommitted;
};

// Yields what was there. With topics the group stays.
rt::Task<ClientResult<DeletedOffsets>> delete_group(client::GroupAdmin& admin, base::GroupId group,
                                                    const std::vector<std::string>& topics) {
  DeletedOffsets deleted;
  if (topics.empty()) {
    CO_TRY(co_await admin.remove(group));
    co_return deleted;
  }
  deleted.kind = CO_TRY(co_await admin.offset_kind(group));
  deleted.offsets = CO_TRY(co_await offsets_to_delete(admin, group, topics, deleted.kind));
  std::vector<base::TopicPartition> partitions;
  std::vector<base::TopicName> names;
  for (const auto& [partition, offset] : deleted.offsets) {
    partitions.push_back(partition);
    if (names.empty() || names.back() != partition.topic) names.push_back(partition.topic);
  }
  if (deleted.kind == client::OffsetKind::kShareStart) {
    CO_TRY(co_await admin.remove_share_offsets(group, std::move(names)));
  } else {
    CO_TRY(co_await admin.remove_offsets(group, std::move(partitions)));
  }
  co_return deleted;
}

void print_deleted(const std::string& group, const DeletedOffsets& deleted) {
  const CommittedOffsets& offsets = deleted.offsets;
  if (offsets.empty()) {
    std::cout << "deleted group " << escaped(group) << "\n";
    return;
  }
  std::cout << "deleted offsets of group " << escaped(group) << "\n";
  Table table({"TOPIC", ">PARTITION", offset_head(deleted.kind)});
  for (const auto& [partition, offset] : offsets) {
    table.add({partition.topic.value(), std::to_string(partition.partition.value()),
               std::to_string(offset.value())});
  }
  table.print();
}

json::array offsets_document(const CommittedOffsets& offsets) {
  json::array documents;
  for (const auto& [partition, offset] : offsets) {
    documents.push_back(json::object{{"topic", partition.topic.value()},
                                     {"partition", partition.partition.value()},
                                     {"offset", offset.value()}});
  }
  return documents;
}

}  // namespace

rt::Task<int> delete_groups(client::Cluster& cluster, const GroupOptions& options) {
  for (const std::string& text : options.topics) {  // Before anything is deleted.
    if (const auto named = parse_partitions(text); !named) co_return failed(named.error());
  }
  client::GroupAdmin admin(cluster);
  json::array documents;
  bool well = true;
  for (const std::string& name : options.names) {
    const auto deleted = co_await delete_group(admin, base::GroupId(name), options.topics);
    json::object entry{{"group", name}, {"ok", deleted.has_value()}};
    if (!deleted) {
      well = false;
      entry["error"] = wire::to_string(deleted.error().code);
      const bool unknown = deleted.error().code == wire::ErrorCode::kGroupIdNotFound;
      print_error(
          unknown ? "group " + name +
                        " does not exist (GROUP_ID_NOT_FOUND); `moldau group list` shows the groups"
                  : deleted.error().message);
    } else if (!options.client.json) {
      print_deleted(name, *deleted);
    }
    if (deleted && !options.topics.empty()) entry["offsets"] = offsets_document(deleted->offsets);
    documents.push_back(std::move(entry));
  }
  if (options.client.json) print_json(documents);
  co_return well ? kExitDone : kExitFailed;
}

}  // namespace moldau::cmd
