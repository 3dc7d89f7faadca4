// A record as a row of a table, and how its bytes show in SQL.
#pragma once

#include <string>
#include <string_view>

#include "base/bytes.h"
#include "base/ids.h"
#include "record/builder.h"
#include "record/reader.h"

namespace moldau::sql {

// Its views belong to whoever gave it.
struct Row {
  base::PartitionIndex partition;
  record::RecordView record;
};

// A row that owns its bytes.
class KeptRow {
 public:
  KeptRow(base::PartitionIndex partition, base::Offset offset, const record::NewRecord& record);
  explicit KeptRow(const Row& row);

  [[nodiscard]] const Row& row() const { return row_; }
  [[nodiscard]] std::size_t size() const { return sizeof(KeptRow) + bytes_.size(); }

 private:
  void keep();

  Row row_;
  base::SharedBytes bytes_;
};

// UTF-8 without a zero byte, at which SQLite's functions would stop. All else is a blob.
[[nodiscard]] bool is_text(base::Bytes bytes);

// A JSON object. A value that is no text is written {"hex":"00ff"}; names may repeat.
[[nodiscard]] std::string headers_json(const record::RecordView& record);

// "topic orders, partition 2, offset 17".
[[nodiscard]] std::string place_of(const base::TopicName& topic, const Row& row);

}  // namespace moldau::sql
