// The two forms of a PROXY header, and networks.
#include "server/proxy_header.h"

#include <algorithm>
#include <cstdint>
#include <vector>

#include "base/crc32c.h"
#include "base/endian.h"
#include "base/number_text.h"
#include "base/result.h"

namespace moldau::broker {
namespace {

using namespace std::string_view_literals;

constexpr std::string_view kLineSignature = "PROXY ";
constexpr std::string_view kBinarySignature = "\r\n\r\n\0\r\nQUIT\n"sv;
constexpr std::string_view kMappedPrefix = "\0\0\0\0\0\0\0\0\0\0\xff\xff"sv;
constexpr std::size_t kIpv4Bytes = 4;
constexpr std::size_t kIpv6Bytes = 16;

constexpr std::size_t kBinaryFixedBytes = 16;
constexpr std::uint8_t kCommandLocal = 0x20;
constexpr std::uint8_t kCommandProxy = 0x21;
constexpr std::uint8_t kFamilyUnspecified = 0x00;
constexpr std::uint8_t kFamilyTcp4 = 0x11;
constexpr std::uint8_t kFamilyTcp6 = 0x21;
constexpr std::uint8_t kFamilyUnixStream = 0x31;
constexpr std::size_t kUnixAddressesBytes = 216;
constexpr std::size_t kFieldHeaderBytes = 3;
constexpr std::uint8_t kFieldAuthority = 0x02;
constexpr std::uint8_t kFieldChecksum = 0x03;

using RawAddress = std::array<std::byte, kIpv6Bytes>;

// Without a sign or leading zeros.
std::optional<unsigned> plain_number(std::string_view text, unsigned most) {
  if (text.size() > 1 && text.front() == '0') return std::nullopt;
  return base::parse_integer<unsigned>(text, 0, most);
}

// 0 when the text is no address.
std::size_t raw_address_of(std::string_view text, RawAddress& raw) {
  return text.contains('\0') ? 0 : rt::parse_address(std::string(text), raw).value_or(0);
}

std::size_t mapped_address_of(std::string_view text, RawAddress& raw) {
  const std::size_t size = raw_address_of(text, raw);
  if (size == kIpv4Bytes) {
    std::copy_n(raw.begin(), kIpv4Bytes, raw.end() - kIpv4Bytes);
    std::ranges::copy(base::as_bytes(kMappedPrefix), raw.begin());
  }
  return size;
}

// One text for each address, which is that of a socket's peer: ACLs and quotas compare texts.
std::string client_host(base::Bytes raw) {
  if (base::as_text(raw).starts_with(kMappedPrefix)) raw = raw.last(kIpv4Bytes);
  return rt::address_text(raw).value_or("");
}

ProxyHeaderRead read_proxy_line(std::string_view text) {
  const std::size_t end = text.substr(0, kProxyLineBytesMax).find("\r\n");
  if (end == std::string_view::npos) {
    if (text.size() < kProxyLineBytesMax) return std::nullopt;
    return std::unexpected("its PROXY line does not end within 107 bytes");
  }
  ProxyHeader header;
  header.size = end + 2;
  std::vector<std::string_view> words;
  for (std::size_t at = kLineSignature.size(); at <= end; at += words.back().size() + 1) {
    words.push_back(text.substr(at, std::min(text.find(' ', at), end) - at));
  }
  if (words[0] == "UNKNOWN") return header;
  if (words.size() != 5 || (words[0] != "TCP4" && words[0] != "TCP6")) {
    return std::unexpected("its PROXY line is not TCP4 or TCP6 with two addresses and two ports");
  }
  const std::size_t size = words[0] == "TCP4" ? kIpv4Bytes : kIpv6Bytes;
  RawAddress source{};
  RawAddress destination{};
  const auto port = plain_number(words[3], UINT16_MAX);
  if (raw_address_of(words[1], source) != size || raw_address_of(words[2], destination) != size ||
      !port || !plain_number(words[4], UINT16_MAX)) {
    return std::unexpected("its PROXY line has a malformed address or port");
  }
  header.client = rt::Endpoint{.host = client_host(base::Bytes(source).first(size)),
                               .port = static_cast<std::uint16_t>(*port)};
  return header;
}

// The checksum covers the whole header, with zeros in its own place.
bool has_right_checksum(base::Bytes header, std::size_t at) {
  constexpr std::array<std::byte, sizeof(std::uint32_t)> kZeros{};
  const std::uint32_t before = base::crc32c(kZeros, base::crc32c(header.first(at)));
  return base::crc32c(header.subspan(at + kZeros.size()), before) ==
         base::load_be<std::uint32_t>(&header[at]);
}

// Yields the authority.
std::expected<std::string, std::string_view> read_proxy_fields(base::Bytes header, std::size_t at) {
  constexpr std::string_view kCut = "a field of its PROXY header goes beyond the header's end";
  std::string authority;
  while (at < header.size()) {
    if (header.size() - at < kFieldHeaderBytes) return std::unexpected(kCut);
    const auto type = std::to_integer<std::uint8_t>(header[at]);
    const std::size_t size = base::load_be<std::uint16_t>(&header[at + 1]);
    at += kFieldHeaderBytes;
    if (header.size() - at < size) return std::unexpected(kCut);
    if (type == kFieldAuthority) authority = base::as_text(header.subspan(at, size));
    if (type == kFieldChecksum &&
        (size != sizeof(std::uint32_t) || !has_right_checksum(header, at))) {
      return std::unexpected("the CRC32C of its PROXY header is wrong");
    }
    at += size;
  }
  return authority;
}

ProxyHeaderRead read_proxy_binary(base::Bytes bytes) {
  if (bytes.size() < kBinaryFixedBytes) return std::nullopt;
  const auto command = std::to_integer<std::uint8_t>(bytes[kBinarySignature.size()]);
  const auto family = std::to_integer<std::uint8_t>(bytes[kBinarySignature.size() + 1]);
  ProxyHeader header;
  header.size = kBinaryFixedBytes + base::load_be<std::uint16_t>(&bytes[kBinaryFixedBytes - 2]);
  if (command != kCommandLocal && command != kCommandProxy) {
    return std::unexpected("its PROXY header has an unknown version or command");
  }
  if (header.size > kProxyHeaderBytesMax) {
    return std::unexpected("its PROXY header has more than 4096 bytes");
  }
  if (bytes.size() < header.size) return std::nullopt;
  if (command == kCommandLocal || family == kFamilyUnspecified) return header;
  if (family != kFamilyTcp4 && family != kFamilyTcp6 && family != kFamilyUnixStream) {
    return std::unexpected("its PROXY header is not about a TCP connection");
  }
  const std::size_t one = family == kFamilyTcp4 ? kIpv4Bytes : kIpv6Bytes;
  const std::size_t addresses =
      family == kFamilyUnixStream ? kUnixAddressesBytes : 2 * (one + sizeof(std::uint16_t));
  if (header.size < kBinaryFixedBytes + addresses) {
    return std::unexpected("its PROXY header is too short for its addresses");
  }
  header.authority =
      TRY(read_proxy_fields(bytes.first(header.size), kBinaryFixedBytes + addresses));
  if (family == kFamilyUnixStream) return header;
  header.client =
      rt::Endpoint{.host = client_host(bytes.subspan(kBinaryFixedBytes, one)),
                   .port = base::load_be<std::uint16_t>(&bytes[kBinaryFixedBytes + 2 * one])};
  return header;
}

}  // namespace

ProxyHeaderRead read_proxy_header(base::Bytes bytes) {
  const std::string_view text = base::as_text(bytes);
  if (text.starts_with(kLineSignature)) return read_proxy_line(text);
  if (text.starts_with(kBinarySignature)) return read_proxy_binary(bytes);
  if (kLineSignature.starts_with(text) || kBinarySignature.starts_with(text)) return std::nullopt;
  return std::unexpected(
      "it does not begin with a PROXY header; let the load balancer send one (HAProxy: "
      "send-proxy-v2), and let clients connect only through the load balancer");
}

std::optional<Subnet> Subnet::parse(std::string_view text) {
  const std::size_t slash = text.find('/');
  Subnet subnet;
  const auto width =
      static_cast<unsigned>(8 * mapped_address_of(text.substr(0, slash), subnet.address_));
  const std::optional<unsigned> bits =
      slash == std::string_view::npos ? width : plain_number(text.substr(slash + 1), width);
  if (width == 0 || !bits) return std::nullopt;
  subnet.bits_ = static_cast<unsigned>(8 * kIpv6Bytes) - width + *bits;
  return subnet;
}

bool Subnet::contains(const std::string& address) const {
  RawAddress raw{};
  if (mapped_address_of(address, raw) == 0) return false;
  for (unsigned bit = 0; bit < bits_; ++bit) {
    const std::byte differing = raw[bit / 8] ^ address_[bit / 8];
    if ((differing & std::byte{0x80} >> bit % 8) != std::byte{0}) return false;
  }
  return true;
}

}  // namespace moldau::broker
