// PROXY headers of both versions, and networks.
#include "server/proxy_header.h"

#include <gtest/gtest.h>

#include "base/crc32c.h"
#include "base/endian.h"

namespace moldau::broker {
namespace {

using namespace std::string_literals;

// "host:port+size", "own+size", "more" or "refused".
std::string proxy_verdict(const std::string& bytes) {
  const ProxyHeaderRead read = read_proxy_header(base::as_bytes(bytes));
  if (!read) return "refused";
  if (!*read) return "more";
  const ProxyHeader& header = **read;
  return (header.client ? header.client->to_string() : "own") + "+" + std::to_string(header.size);
}

std::string binary_proxy_header(char command, char family, const std::string& rest) {
  return "\r\n\r\n\0\r\nQUIT\n"s + command + family + static_cast<char>(rest.size() >> 8U) +
         static_cast<char>(rest.size()) + rest;
}

std::string proxied_ipv4() { return "\xc0\x00\x02\x07\x0a\x00\x00\x01\x12\x67\x23\x84"s; }

TEST(ProxyHeader, ReadsLines) {
  EXPECT_EQ(proxy_verdict("PROXY TCP4 192.0.2.7 10.0.0.1 4711 9092\r\nrest"), "192.0.2.7:4711+41");
  EXPECT_EQ(proxy_verdict("PROXY TCP6 2001:DB8:0::1 ::1 1 2\r\n"), "[2001:db8::1]:1+34");
  EXPECT_EQ(proxy_verdict("PROXY TCP6 ::ffff:192.0.2.7 ::1 1 2\r\n"), "192.0.2.7:1+37");
  EXPECT_EQ(proxy_verdict("PROXY UNKNOWN anything\r\n"), "own+24");
  EXPECT_EQ(proxy_verdict("PROXY TCP4 192.0.2.7 10.0.0.1 4711 9092\r"), "more");
  for (const char* rest :
       {"", "TCP4 ::1 ::1 1 2", "TCP4 host 10.0.0.1 1 2", "UDP4 1.1.1.1 1.1.1.1 1 2",
        "TCP4 1.1.1.1 1.1.1.1 65536 2", "TCP4 1.1.1.1 1.1.1.1 01 2", "TCP4  1.1.1.1 1.1.1.1 1 2",
        "TCP4 1.1.1.1 1.1.1.1 1"}) {
    EXPECT_EQ(proxy_verdict("PROXY "s + rest + "\r\n"), "refused") << rest;
  }
  EXPECT_EQ(proxy_verdict("PROXY UNKNOWN " + std::string(91, 'x') + "\r\n"), "own+107");
  EXPECT_EQ(proxy_verdict("PROXY UNKNOWN " + std::string(92, 'x') + "\r\n"), "refused");
  EXPECT_EQ(proxy_verdict("\0"s), "refused");
}

TEST(ProxyHeader, ReadsBinaryHeaders) {
  const std::string good = binary_proxy_header('\x21', '\x11', proxied_ipv4());
  EXPECT_EQ(proxy_verdict(good + "rest"), "192.0.2.7:4711+28");
  EXPECT_EQ(proxy_verdict(good.substr(0, 27)), "more");
  const std::string loopback = std::string(15, '\0') + '\1';
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x21', '\x21', loopback + loopback + "\0\5\0\6"s)),
            "[::1]:5+52");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x20', '\x11', proxied_ipv4())), "own+28");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x22', '\x11', proxied_ipv4())), "refused");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x21', '\x12', proxied_ipv4())), "refused");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x21', '\x21', proxied_ipv4())), "refused");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x21', '\x11', proxied_ipv4() + "\2\0\2x"s)),
            "refused");
  EXPECT_EQ(proxy_verdict(binary_proxy_header('\x20', 0, std::string(4081, 'x')).substr(0, 16)),
            "refused");
}

TEST(ProxyHeader, TakesTheAuthoritySkipsUnknownFieldsAndVerifiesTheChecksum) {
  std::string header = binary_proxy_header(
      '\x21', '\x11', proxied_ipv4() + "\xea\0\1?"s + "\2\0\4host"s + "\3\0\4\0\0\0\0"s);
  EXPECT_EQ(proxy_verdict(header), "refused");
  base::store_be(std::as_writable_bytes(std::span(header)).last(4).data(),
                 base::crc32c(base::as_bytes(header)));
  const auto read = read_proxy_header(base::as_bytes(header)).value_or(std::nullopt);
  ASSERT_TRUE(read.has_value());
  EXPECT_EQ(read->authority, "host");
}

TEST(Subnet, ContainsWhatItsPrefixSays) {
  const auto has = [](std::string_view subnet, const std::string& address) {
    return Subnet::parse(subnet)->contains(address);
  };
  EXPECT_TRUE(has("10.0.8.0/23", "10.0.9.255") && has("10.0.8.0/23", "::ffff:10.0.8.1"));
  EXPECT_FALSE(has("10.0.8.0/23", "10.0.10.0") || has("10.0.8.0/23", "10.0.7.255"));
  EXPECT_TRUE(has("10.0.0.1", "10.0.0.1") && has("0.0.0.0/0", "192.0.2.7"));
  EXPECT_FALSE(has("10.0.0.1", "10.0.0.0") || has("0.0.0.0/0", "::1") || has("::/0", "host"));
  EXPECT_TRUE(has("fd00::/8", "fdff::1") && !has("fd00::/8", "fe00::1"));
  for (const char* text : {"", "host", "10.0.0.0/33", "10.0.0.0/", "::/129", "10.0.0/8"}) {
    EXPECT_FALSE(Subnet::parse(text).has_value()) << text;
  }
}

}  // namespace
}  // namespace moldau::broker
