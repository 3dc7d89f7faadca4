// A directory that Apache Kafka used may hold transactions that are open or prepared. Only a
// transaction coordinator can end them, and until this node has one it does not start on them:
// readers of committed records would wait for ever, and Kafka, on its return, would end them among
// records that came later. On loop 0.
#pragma once

#include <expected>
#include <string>

#include "rt/loop.h"
#include "rt/task.h"
#include "storage/storage.h"

namespace moldau::broker {

// Before anything is written to the directories. The error names such transactions and says what to
// do.
[[nodiscard]] rt::Task<std::expected<void, std::string>> refuse_open_transactions(
    rt::Loop& loop, const storage::Storage& storage);

}  // namespace moldau::broker
