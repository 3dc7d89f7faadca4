#include "apis/admin/described_configs.h"

#include <utility>

#include "wire/writer.h"

namespace moldau::broker {
namespace {

constexpr std::size_t kResultsPerPiece = 256;
constexpr std::size_t kValueBytesPerPiece = std::size_t{256} << 10;

bool is_flexible(std::int16_t version) {
  return version >= wire::DescribeConfigsResponse::kFirstFlexibleVersion;
}

// Of a response: what is before its results, and what is behind them.
void put_head(wire::Writer& out, base::Milliseconds32 throttle, std::size_t results,
              std::int16_t version) {
  out.i32(throttle.count());
  out.array(results, is_flexible(version));
}
void put_tail(wire::Writer& out, std::int16_t version) {
  if (is_flexible(version)) out.uvarint(0);  // no tagged fields
}

}  // namespace

void DescribedConfigs::add(Result result) {
  for (const auto& config : result.configs) {
    piece_value_bytes_ += config.value ? config.value->size() : 0;
  }
  piece_.results.push_back(std::move(result));
  if (piece_.results.size() == kResultsPerPiece || piece_value_bytes_ > kValueBytesPerPiece) {
    write_piece();
  }
}

void DescribedConfigs::write_piece() {
  if (piece_.results.empty()) return;
  wire::Writer out(encoded_size(piece_, version_));
  encode(piece_, version_, out);
  const std::size_t count = piece_.results.size();
  const std::size_t head =
      out.size_of([&] { put_head(out, piece_.throttle_time_ms, count, version_); });
  const std::size_t tail = out.size_of([&] { put_tail(out, version_); });
  const auto whole = out.finish();
  errors_ += out.take_error_codes();
  piece_.results.clear();
  piece_value_bytes_ = 0;
  if (!whole) {
    if (!error_) error_ = whole.error();
    return;
  }
  written_.append(whole->flatten().slice(head, whole->size() - head - tail));
  count_ += count;
}

Answer DescribedConfigs::answer(ApiContext& shard, const RequestContext& context,
                                base::Milliseconds32 throttle) {
  write_piece();
  wire::Writer out;
  encode_response_header(context, out);
  put_head(out, throttle, count_, version_);
  for (const base::SharedBytes& part : written_.parts()) out.shared(part);
  put_tail(out, version_);
  if (error_) out.fail(*error_);
  auto frame = out.finish();
  if (!frame) return refuse_unencodable(shard, context, frame.error());
  return {.frame = std::move(*frame), .throttle = throttle, .errors = std::move(errors_)};
}

}  // namespace moldau::broker
