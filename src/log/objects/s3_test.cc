// Signatures, texts and settings. tests/tier has what needs a server.
#include <gtest/gtest.h>

#include "config/aws_variables.h"
#include "objects/internal/s3_text.h"
#include "objects/internal/signature.h"
#include "objects/settings.h"

namespace moldau::objects {
namespace {

using internal::RequestHead;

constexpr base::Timestamp kExampleTime(1'369'353'600'000);

std::string signature_of(RequestHead head, std::string_view body = "") {
  head.fields["host"] = "examplebucket.s3.amazonaws.com";
  head.fields["x-amz-content-sha256"] = internal::sha256_hex(body);
  internal::sign(head, {"AKIAIOSFODNN7EXAMPLE", "wJalrXUtnFEMI/K7MDENG/bPxRfiCYEXAMPLEKEY", ""},
                 "us-east-1", kExampleTime);
  const std::string& field = head.fields["authorization"];
  return field.substr(field.rfind('=') + 1);
}

// The four examples of "Signature Calculations for the Authorization Header".
TEST(Signature, IsThatOfAwsExamples) {
  EXPECT_EQ(signature_of({"GET", "/test.txt", {}, {{"range", "bytes=0-9"}}}),
            "f0e8bdb87c964420e857bd35b5d6ed310bd44f0170aba48dd91039c6036bdb41");
  EXPECT_EQ(signature_of({"PUT",
                          "/test$file.text",
                          {},
                          {{"date", "Fri, 24 May 2013 00:00:00 GMT"},
                           {"x-amz-storage-class", "REDUCED_REDUNDANCY"}}},
                         "Welcome to Amazon S3."),
            "98ad721746da40c64f1a55b78f14c238d841ea1380cd77a1b5971af0ece108bd");
  EXPECT_EQ(signature_of({"GET", "/", {{"lifecycle", ""}}}),
            "fea454ca298b7da1c68078a5d1bdbfbbe0d65c699e0f91ac7a200a0136783543");
  EXPECT_EQ(signature_of({"GET", "/", {{"prefix", "J"}, {"max-keys", "2"}}}),
            "34b48302e7b5fa45bde8084f4b7868a86f0a534bc59db6670ed5711ef69dc6f7");
}

TEST(S3Text, ReadsTimesAndRanges) {
  EXPECT_EQ(internal::parse_iso_time("2013-05-24T00:00:01.000Z"), kExampleTime + 1000);
  EXPECT_EQ(internal::parse_http_time("Fri, 24 May 2013 01:00:00 GMT"), kExampleTime + 3'600'000);
  EXPECT_FALSE(internal::parse_iso_time("2013-02-30T00:00:00Z"));
  EXPECT_EQ(internal::parse_content_range("bytes 2-9/443")->count, 8U);
  for (const char* text : {"bytes 2-1/9", "bytes 0-9/9", "bytes */9", "bytes -1-2/9", ""}) {
    EXPECT_FALSE(internal::parse_content_range(text)) << text;
  }
}

// A short listing would make objects look absent.
TEST(S3Text, NeverYieldsAPartOfAListing) {
  const std::string start =
      "<ListBucketResult><IsTruncated>true</IsTruncated><Contents><Key>a</Key><Size>7</Size>"
      "<LastModified>2013-05-24T00:00:00.000Z</LastModified></Contents>";
  const std::string whole =
      start + "<NextContinuationToken>1/&amp;=</NextContinuationToken></ListBucketResult>";
  const auto page = internal::parse_listing(whole);
  ASSERT_TRUE(page);
  EXPECT_EQ(page->next, "1/&=");
  EXPECT_EQ(page->entries.at(0).size, 7U);
  EXPECT_FALSE(internal::parse_listing(start + "</ListBucketResult>"));
  for (std::size_t size = 0; size < whole.size(); ++size) {
    EXPECT_FALSE(internal::parse_listing(whole.substr(0, size))) << size;
  }
}

TEST(S3Text, MakesWhatAServerSaysPrintable) {
  const auto error = internal::parse_error("<Error><Code>A&#27;[2J</Code><Message>" +
                                           std::string(999, 'm') + "</Message></Error>");
  ASSERT_TRUE(error);
  EXPECT_EQ(error->code, "A?[2J");
  EXPECT_LT(error->message.size(), 210U);
}

// The names are those behind "moldau.tier.".
std::expected<StoreSettings, std::string> settings_of(const config::Values& set,
                                                      const config::Values& environment = {},
                                                      const std::string& data = "/srv/data/") {
  config::Properties properties = config::default_properties(data);
  for (const auto& [name, value] : set) properties.set("moldau.tier." + name, value);
  config::apply_aws_variables(environment, properties);
  config::BrokerConfig config = config::load(properties).config;
  config.log.working_directory = "/opt/moldau";
  return read_settings(config);
}

config::Values key_variables() {
  return {{"AWS_ACCESS_KEY_ID", "id"}, {"AWS_SECRET_ACCESS_KEY", "s"}};
}

TEST(StoreSettings, TheDefaultLiesBesideTheFirstDataDirectory) {
  for (const auto& [data, path] : {std::pair{"/srv/data/,/b", "/srv/data-tier"},
                                   {"data", "/opt/moldau/data-tier"},
                                   {".", "/opt/moldau-tier"}}) {
    EXPECT_EQ(std::get<DirectorySettings>(settings_of({}, {}, data).value()).path, path);
  }
}

TEST(StoreSettings, AnEndpointOrADotPutsTheBucketIntoThePath) {
  const auto server = [](config::Values set) {
    set.emplace("s3.region", "eu-west-1");
    const auto s3 = std::get<S3Settings>(settings_of(set, key_variables()).value());
    return s3.server.url() + (s3.bucket_in_path ? "/" + s3.bucket : "") + "/" + s3.prefix;
  };
  EXPECT_EQ(server({{"url", "s3://b/p/q/"}}), "https://b.s3.eu-west-1.amazonaws.com/p/q/");
  EXPECT_EQ(server({{"url", "s3://b.c"}}), "https://s3.eu-west-1.amazonaws.com/b.c/");
  EXPECT_EQ(server({{"url", "s3://b/p"}, {"s3.endpoint", "http://[::1]:9000/"}}),
            "http://[::1]:9000/b/p/");
  EXPECT_EQ(server({{"url", "s3://b"}, {"s3.endpoint", "https://h"}, {"s3.addressing", "virtual"}}),
            "https://b.h/");
}

TEST(StoreSettings, AnErrorSaysWhatToSet) {
  const auto expect_error = [](const config::Values& set, std::string_view words,
                               const config::Values& environment = key_variables()) {
    const auto settings = settings_of(set, environment);
    ASSERT_FALSE(settings) << words;
    EXPECT_TRUE(settings.error().contains(words)) << settings.error();
    EXPECT_FALSE(settings.error().contains("hunter2"));
  };
  expect_error({{"url", "/mnt/tier"}}, "three slashes");
  expect_error({{"url", "file:///srv/x/../data/tier"}}, "lies in the data directory");
  expect_error({{"url", "s3://me:hunter2@b"}}, "s3://BUCKET");
  expect_error({{"url", "s3://b"}}, "moldau.tier.s3.region");
  expect_error({{"url", "s3://b"}, {"s3.endpoint", "http://me:hunter2@h"}}, "without a user");
  expect_error({{"url", "s3://b"}, {"s3.endpoint", "http://h"}, {"s3.access.key", "a"}}, "both");
  // No source of credentials is tried that nobody has named.
  expect_error({{"url", "s3://b"}, {"s3.region", "r"}}, "no credentials", {});
}

TEST(StoreSettings, ATokenForAnotherServerDoesNotGoToAws) {
  const auto settings = settings_of({{"url", "s3://b"}, {"s3.endpoint", "https://h"}},
                                    {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}});
  const auto& credentials = std::get<S3Settings>(settings.value()).credentials;
  EXPECT_EQ(std::get<WebIdentity>(credentials).sts.url(), "https://h");
}

}  // namespace
}  // namespace moldau::objects
