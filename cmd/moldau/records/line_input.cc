#include "cmd/moldau/records/line_input.h"

#include <algorithm>
#include <cerrno>
#include <cstring>
#include <fcntl.h>
#include <sys/stat.h>
#include <unistd.h>
#include <utility>

#include <fmt/core.h>

#include "base/result.h"
#include "base/utf8.h"
#include "cmd/moldau/common/output.h"
#include "rt/work.h"

namespace moldau::cmd {
namespace {

base::TextRule text_rule_of(LineOptions options) {
  using enum base::TextRule;
  if (options.is_text) return options.has_zeros ? kUtf8 : kNoZeroInFirstLine;
  return options.has_zeros ? kAnyBytes : kAnyBytesButZeroInFirstLine;
}

std::optional<std::string_view> compressor_of(std::string_view start) {
  if (start.starts_with("\x1f\x8b")) return "gzip";
  if (start.starts_with("\x28\xb5\x2f\xfd")) return "zstd";
  if (start.starts_with("\3757zXZ")) return "xz";
  return std::nullopt;
}

}  // namespace

bool has_cr_line_ends(std::string_view line) {
  const auto is_binary = [](unsigned char c) { return c < ' ' && c != '\t' && c != '\r'; };
  // A Protobuf message may begin with this byte.
  return line.contains('\r') && (!line.starts_with('\r') || base::is_valid_utf8(line)) &&
         std::ranges::none_of(line, is_binary);
}

std::expected<LineInput, std::string> LineInput::open(const std::string& path,
                                                      LineOptions options) {
  if (path == "-") return LineInput(STDIN_FILENO, "standard input", options);
  const int descriptor = ::open(path.c_str(), O_RDONLY | O_CLOEXEC);
  if (descriptor < 0) return std::unexpected("cannot read " + path + ": " + std::strerror(errno));
  return LineInput(descriptor, path, options);
}

rt::Task<std::expected<void, std::string>> LineInput::check_encoding(rt::Loop* loop,
                                                                     std::string path,
                                                                     LineOptions options) {
  // Even to open a named pipe would disturb its writer.
  struct stat status{};
  const int failed = path == "-" ? ::fstat(STDIN_FILENO, &status) : ::stat(path.c_str(), &status);
  if (failed != 0 || !S_ISREG(status.st_mode)) co_return {};
  LineInput input = CO_TRY(open(path, options));
  // Standard input may begin in the middle of its file.
  const off_t start = ::lseek(input.descriptor_, 0, SEEK_CUR);
  while (input.decodes() && !input.ended_) {
    CO_TRY(co_await input.read_piece(loop));
    static_cast<void>(input.take_text());
  }
  if (::lseek(input.descriptor_, start, SEEK_SET) >= 0) co_return {};
  co_return std::unexpected("cannot read " + input.path_ + " again: " + std::strerror(errno));
}

LineInput::LineInput(int descriptor, std::string path, LineOptions options)
    : descriptor_(descriptor),
      path_(std::move(path)),
      options_(options),
      decoder_(text_rule_of(options)) {}

LineInput::LineInput(LineInput&& other) noexcept
    : descriptor_(std::exchange(other.descriptor_, -1)),
      path_(std::move(other.path_)),
      options_(other.options_),
      decoder_(std::move(other.decoder_)) {}

LineInput::~LineInput() {
  if (descriptor_ > STDIN_FILENO) ::close(descriptor_);
}

std::optional<std::string_view> LineInput::next_line() {
  const std::string_view all(buffer_.get(), end_);
  const std::size_t end = all.find('\n', scanned_);
  if (end != std::string_view::npos) {
    std::string_view line = all.substr(at_, end - at_);
    if (!options_.keep_cr && !options_.raw && line.ends_with('\r')) line.remove_suffix(1);
    at_ = scanned_ = end + 1;
    ++lines_;
    return line;
  }
  scanned_ = end_;
  if (!ended_ || at_ == end_) return std::nullopt;
  ++lines_;
  return all.substr(std::exchange(at_, end_));
}

std::string_view LineInput::take_text() {
  scanned_ = end_;
  return std::string_view(buffer_.get(), end_).substr(std::exchange(at_, end_));
}

std::string LineInput::place() const { return path_ + ", line " + std::to_string(lines_); }

// Keeps the line that has begun, and has space for another piece behind it.
void LineInput::make_room() {
  const std::size_t begun = end_ - at_;
  // Two bytes of UTF-16 become up to three of UTF-8.
  const std::size_t needed = begun + 2 * kInputPieceBytes;
  if (needed > capacity_) {
    const std::size_t capacity = std::max(2 * capacity_, needed);
    auto larger = std::make_unique_for_overwrite<char[]>(capacity);
    std::copy_n(buffer_.get() + at_, begun, larger.get());
    buffer_ = std::move(larger);
    capacity_ = capacity;
  } else if (at_ > 0) {
    std::memmove(buffer_.get(), buffer_.get() + at_, begun);
  }
  scanned_ -= at_;
  end_ = begun;
  at_ = 0;
}

void LineInput::decode(std::size_t fresh) {
  const std::string_view bytes(buffer_.get() + fresh, end_ - fresh);
  decoded_.clear();
  if (const auto done = decoder_.append(bytes, ended_, decoded_); !done) {
    ended_ = false;  // What precedes the fault in its line is no line.
    fault_ = path_ + " " + done.error();
    if (!options_.is_text || options_.has_plain_part) fault_ += "; send binary data with --raw";
    if (options_.is_csv) fault_ += ", or save it in Excel as \"CSV UTF-8\"";
    if (options_.is_csv && bytes.starts_with("PK\3\4")) {
      fault_ = path_ + " is a workbook or a ZIP archive; save the table as \"CSV UTF-8\"";
    }
    if (const auto program = lines_ == 0 ? compressor_of({buffer_.get(), end_}) : std::nullopt) {
      fault_ = fmt::format("{0} is compressed with {1}; pipe it through {1} -dc", path_, *program);
    }
  }
  std::ranges::copy(decoded_, buffer_.get() + fresh);
  end_ = fresh + decoded_.size();
}

// One record may well have CRs in it, as a message of HL7 does.
void LineInput::warn_of_cr_line_ends() const {
  const std::string_view all(buffer_.get() + at_, end_ - at_);
  if (options_.keep_cr || options_.raw || options_.is_csv || lines_ > 0) return;
  if (all.contains('\n') || !has_cr_line_ends(all)) return;
  print_error("warning: " + path_ +
              " counts as one line, since CR alone ends none; split it with tr '\\r' '\\n'" +
              (options_.is_text ? "" : ", or give --keep-cr if it is one record"));
}

rt::Task<std::expected<bool, std::string>> LineInput::read_more(rt::Loop& loop) {
  if (ended_) co_return false;
  if (end_ - at_ > kLineBytesMax) {
    co_return std::unexpected(path_ + " has a line of more than " + std::to_string(kLineBytesMax) +
                              " bytes, line " + std::to_string(lines_ + 1) +
                              "; use --file to send a whole file as one record");
  }
  CO_TRY(co_await read_piece(&loop));
  if (ended_ || end_ - at_ > kLineBytesMax) warn_of_cr_line_ends();
  co_return !ended_ || at_ < end_;
}

rt::Task<std::expected<std::string_view, std::string>> LineInput::read_all(rt::Loop* loop,
                                                                           std::size_t bytes_max) {
  while (!ended_) {
    CO_TRY(co_await read_piece(loop));
    if (end_ - at_ <= bytes_max) continue;
    co_return std::unexpected(path_ + " has more than " + std::to_string(bytes_max) +
                              " bytes, which is the most for one record; send it in parts");
  }
  co_return std::string_view(buffer_.get() + at_, end_ - at_);
}

rt::Task<std::expected<void, std::string>> LineInput::read_piece(rt::Loop* loop) {
  if (!fault_.empty()) co_return std::unexpected(fault_);
  make_room();
  struct Piece {
    ssize_t bytes = 0;
    int error = 0;
  };
  const Piece piece =
      co_await rt::run_work(*loop, [descriptor = descriptor_, into = buffer_.get() + end_] {
        Piece read;
        do {
          read.bytes = ::read(descriptor, into, kInputPieceBytes);
        } while (read.bytes < 0 && errno == EINTR);
        if (read.bytes < 0) read.error = errno;
        return read;
      });
  if (piece.error != 0) {
    co_return std::unexpected("cannot read " + path_ + ": " + std::strerror(piece.error));
  }
  ended_ = piece.bytes == 0;
  const std::size_t fresh = std::exchange(end_, end_ + static_cast<std::size_t>(piece.bytes));
  if (decodes()) decode(fresh);
  co_return {};
}

}  // namespace moldau::cmd
