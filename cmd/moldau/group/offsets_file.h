// The file of `group reset --file`: lines of TOPIC,PARTITION,OFFSET as `group export` and
// kafka-consumer-groups write them, and as a spreadsheet saves them again. Pure.
#pragma once

#include <expected>
#include <map>
#include <string>
#include <string_view>

#include "base/ids.h"

namespace moldau::cmd {

// Fields may be separated by commas, semicolons or tabs, and may have quotes and spaces around
// them. Empty rows are skipped. With a header the columns may have any order, and there may be
// more. The error is a clause that follows the file's name.
[[nodiscard]] std::expected<std::map<base::TopicPartition, base::Offset>, std::string>
parse_offsets_file(std::string_view bytes);

}  // namespace moldau::cmd
