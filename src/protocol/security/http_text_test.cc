// Responses in pieces, and the URLs of identity providers.
#include "security/http_text.h"

#include <gtest/gtest.h>

#include "security/identity_provider.h"

namespace moldau::security {
namespace {

using HttpState = HttpResponseReader::State;

TEST(HttpText, AConnectionIsKeptOnlyAtTheExactEndOfAResponse) {
  for (const auto& [text, kept] :
       {std::pair{"HTTP/1.1 204 No\r\nETag: \"A\"\r\n\r\n", true},
        {"HTTP/1.1 204 No\r\nETag: \"A\"\r\n\r\nmore", false},
        {"HTTP/1.0 204 No\r\nETag: \"A\"\r\n\r\n", false},
        {"HTTP/1.1 204 No\r\nETag: \"A\"\r\nConnection: Close\r\n\r\n", false},
        {"HTTP/1.1 200 OK\r\nETag: \"A\"\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n", true},
        {"HTTP/1.1 200 OK\r\nETag: \"A\"\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n", false}}) {
    HttpResponseReader reader;
    ASSERT_EQ(reader.read(text), HttpState::kComplete) << text;
    const HttpResponse response = reader.take();
    EXPECT_EQ(response.keeps_alive, kept) << text;
    EXPECT_EQ(response.field("etag"), "\"A\"");
  }
}

TEST(HttpText, AResponseIsCompleteOnlyAtItsEnd) {
  for (const auto& [rest, body] :
       {std::pair{"content-length: 2\r\n\r\n{}", "{}"},
        {"Transfer-Encoding: chunked\r\n\r\n1;x\r\n{\r\n1\r\n}\r\n0\r\n", "{}"},
        {"Transfer-Encoding: chunked\r\n\r\n5  \r\n{ \r\n}\r\n0 \r\n", "{ \r\n}"},
        {"Transfer-Encoding: chunked\r\n\r\n0\r\n", ""}}) {
    const std::string text = std::string("HTTP/1.1 200 OK\r\n") + rest;
    for (std::size_t step = 1; step <= text.size(); ++step) {
      HttpResponseReader reader;
      for (std::size_t at = 0; at < text.size(); at += step) {
        ASSERT_EQ(reader.read_end(), HttpState::kIncomplete) << step;
        reader.read(text.substr(at, step));
      }
      EXPECT_EQ(reader.read("more"), HttpState::kComplete) << step;
      EXPECT_EQ(reader.take().body, body);
    }
  }
}

TEST(HttpText, InterimResponsesArePassedOver) {
  const std::string text =
      "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 102 Processing\r\n\r\nHTTP/1.1 204 No\r\n\r\n";
  for (std::size_t step = 1; step <= text.size(); ++step) {
    HttpResponseReader reader;
    for (std::size_t at = 0; at < text.size(); at += step) reader.read(text.substr(at, step));
    ASSERT_EQ(reader.read(""), HttpState::kComplete) << step;
    EXPECT_EQ(reader.take().status, 204) << step;
  }
}

TEST(HttpText, AResponseWithoutALengthEndsWithTheConnection) {
  HttpResponseReader reader;
  reader.read("HTTP/1.0 404 Not Found\r\nSet-Cookie: " + std::string(70'000, 'c') + "\r\n\r\n");
  // Both sizes are beyond Beast's default limits.
  const std::string body(9 << 20, 'b');
  EXPECT_EQ(reader.read(body), HttpState::kIncomplete);
  EXPECT_EQ(reader.read_end(), HttpState::kComplete);
  const HttpResponse response = reader.take();
  EXPECT_EQ(response.status, 404);
  EXPECT_EQ(response.reason, "Not Found");
  EXPECT_TRUE(response.body == body);
}

TEST(HttpText, AcceptsSlipsInTheHead) {
  for (const char* text :
       {"HTTP/1.1 200\r\nContent-Length: 2\r\n\r\n{}",
        "HTTP/1.1 200 \r\nX Served By : a\r\nConnection: close;\r\nContent-Length: 2\r\n\r\n{}",
        "HTTP/1.1 200 OK\r\nContent-Length: 2\r\nTransfer-Encoding: chunked\r\n\r\n"
        "2\r\n{}\r\n0\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n"
        "2\r\n{}\r\n0\r\n\r\n"}) {
    HttpResponseReader reader;
    EXPECT_EQ(reader.read(text), HttpState::kComplete) << text;
    const HttpResponse response = reader.take();
    EXPECT_EQ(response.status, 200);
    EXPECT_EQ(response.body, "{}");
  }
}

TEST(HttpText, RejectsWhatIsNotHttp) {
  for (const char* text :
       {"SSH-2.0-OpenSSH\r\n", "\x15\x03", "HTTP/1.1 200 OK\r\nContent-Length: -1\r\n\r\n",
        "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n1\r\n{}\r\n0\r\n\r\n"}) {
    EXPECT_EQ(HttpResponseReader().read(text), HttpState::kMalformed) << text;
  }
}

TEST(HttpText, ReadsProviderUrls) {
  for (const char* text :
       {"https://10.0.0.1.example.com/a|b", "http://[::1]:8080/", "http://127.0.0.1:65535/%41",
        "http://a_b/", "http://[fe80::1%eth0]:8080/", "file:/a b%"}) {
    EXPECT_EQ(parse_provider_url(text).value_or(ProviderUrl()).to_string(), text);
  }
  for (const char* text : {"http://h:99999", "http://h:0", "http://h:", "http://u@h", "http://:1",
                           "http://", "http://[", "http://[::1%lo", "ftp://h"}) {
    EXPECT_FALSE(parse_provider_url(text)) << text;
  }
}

TEST(HttpText, EncodesFormValues) {
  EXPECT_EQ(form_encoded("aZ9-._* ~+%\xc3\xa4"), "aZ9-._*%20%7E%2B%25%C3%A4");
  EXPECT_EQ(form_encoded(""), "");
  EXPECT_EQ(uri_encoded("aZ9-._~/* +%\xc3\xa4"), "aZ9-._~%2F%2A%20%2B%25%C3%A4");
  EXPECT_EQ(path_encoded("/a~/b c"), "/a~/b%20c");
}

}  // namespace
}  // namespace moldau::security
