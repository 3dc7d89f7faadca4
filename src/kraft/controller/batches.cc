#include "controller/batches.h"

#include <algorithm>
#include <set>
#include <utility>
#include <variant>

#include "base/assert.h"
#include "controller/controller.h"

namespace moldau::controller {
namespace {

bool leaves_active_leader(const metadata::Image& image, const base::TopicIdPartition& id,
                          base::BrokerId leader) {
  const metadata::Partition* partition = image.partition(id);
  if (partition == nullptr) return false;
  const metadata::BrokerRegistration* broker =
      image.broker(leader == metadata::kNoLeaderChange ? partition->leader : leader);
  return broker != nullptr && broker->active();
}

// Which records are right by themselves, and may pass the others. It ends with the last such.
std::vector<bool> find_independent(const metadata::Image& image,
                                   const std::vector<metadata::Record>& records) {
  std::vector<bool> independent;
  std::set<base::TopicIdPartition> held_back;  // the changes of one partition keep their order
  for (const metadata::Record& record : records) {
    if (const auto* change = std::get_if<wire::PartitionChangeRecord>(&record.record)) {
      const base::TopicIdPartition id{.topic_id = change->topic_id,
                                      .partition = change->partition_id};
      independent.push_back(leaves_active_leader(image, id, change->leader) &&
                            !held_back.contains(id));
      if (!independent.back()) held_back.insert(id);
    } else if (std::holds_alternative<wire::RemoveDelegationTokenRecord>(record.record)) {
      independent.push_back(true);
    } else if (std::holds_alternative<wire::BrokerRegistrationChangeRecord>(record.record)) {
      independent.push_back(false);
    } else {
      break;  // What follows may build on this record.
    }
  }
  while (!independent.empty() && !independent.back()) independent.pop_back();
  return independent;
}

// Returns their number. std::stable_partition would take memory for all records once more.
std::size_t put_independent_first(const metadata::Image& image,
                                  std::vector<metadata::Record>& records) {
  const std::vector<bool> independent = find_independent(image, records);
  std::vector<metadata::Record> passed;
  std::size_t count = 0;
  for (std::size_t at = 0; at < independent.size(); ++at) {
    if (!independent[at]) {
      passed.push_back(std::move(records[at]));
      continue;
    }
    if (count != at) records[count] = std::move(records[at]);
    ++count;
  }
  std::ranges::move(passed, records.begin() + static_cast<std::ptrdiff_t>(count));
  return count;
}

void enclose_in_transaction(std::vector<metadata::Record>& records, std::size_t from) {
  wire::BeginTransactionRecord begin;
  begin.name = "Large decision";
  records.insert(records.begin() + static_cast<std::ptrdiff_t>(from),
                 metadata::Record{.record = std::move(begin), .version = 0});
  records.push_back({.record = wire::EndTransactionRecord(), .version = 0});
}

}  // namespace

std::vector<std::size_t> divide(const metadata::Image& image,
                                std::vector<metadata::Record>& records, std::size_t batch_max) {
  ASSERT(batch_max >= 2);
  if (records.empty()) return {};
  if (records.size() <= batch_max) return {records.size()};
  const std::size_t independent = put_independent_first(image, records);
  std::vector<std::size_t> sizes(independent / batch_max, batch_max);
  const std::size_t odd = independent % batch_max;
  const std::size_t rest = odd + records.size() - independent;
  if (rest <= batch_max) {
    if (rest > 0) sizes.push_back(rest);
    return sizes;
  }
  // A transaction begins with a batch: a snapshot may end before it, but not within a batch.
  if (odd > 0) sizes.push_back(odd);
  const auto version = image.metadata_version();
  if (!version || !version->transactions()) {
    batch_max = std::max(batch_max, kRecordsInCreationMax);
  } else if (records.size() - independent > batch_max) {
    enclose_in_transaction(records, independent);
  }
  const std::size_t dependent = records.size() - independent;
  if (dependent % batch_max > 0) sizes.push_back(dependent % batch_max);
  sizes.insert(sizes.end(), dependent / batch_max, batch_max);
  return sizes;
}

}  // namespace moldau::controller
