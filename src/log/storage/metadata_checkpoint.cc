#include "storage/metadata_checkpoint.h"

#include "storage/data_directory.h"
#include "storage/internal/dirs/checkpoint_file.h"

namespace moldau::storage {

rt::Task<std::expected<void, std::string>> forget_metadata_high_watermark(rt::Disk* disk,
                                                                          std::string directory) {
  const std::string path = directory + "/" + std::string(internal::kHighWatermarkName);
  const auto content = co_await rt::read_file(*disk, path);
  if (!content)
    co_return std::unexpected("cannot read " + path + ": " + content.error().to_string());
  auto entries = internal::decode_checkpoint(content->text());
  if (!entries)
    co_return std::unexpected(path + " is damaged: " + entries.error() + "; move it away");
  std::erase_if(*entries,
                [](const auto& entry) { return entry.first.to_string() == kMetadataLogName; });
  const auto written = co_await rt::write_file_atomically(
      *disk, path, base::SharedBytes::copy_of(internal::encode_checkpoint(*entries)));
  if (!written)
    co_return std::unexpected("cannot write " + path + ": " + written.error().to_string());
  co_return {};
}

}  // namespace moldau::storage
