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
  EXPECT_EQ(internal::compact_time(kExampleTime + 61'999), "20130524T000101Z");
  for (const char* text : {"", "Fri, 24 May 2013 01:00:00", "Fri, 24 May 2013 01:00:00 GMT+1"}) {
    EXPECT_FALSE(internal::parse_http_time(text)) << text;
  }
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
  expect_error({{"url", "gs://b"}}, "Google Cloud Storage");
  expect_error({{"url", "s3://b--usw2-az1--x-s3"}, {"s3.region", "r"}}, "directory bucket");
  EXPECT_TRUE(settings_of({{"url", "s3://b--x-s3"}, {"s3.endpoint", "http://h"}}, key_variables()));
  // No source of credentials is tried that nobody has named.
  expect_error({{"url", "s3://b"}, {"s3.region", "r"}}, "no credentials", {});
}

S3Settings s3_of(config::Values set, const config::Values& environment) {
  set.insert({{"url", "s3://b"}, {"s3.region", "us-east-2"}});
  return std::get<S3Settings>(settings_of(set, environment).value());
}

std::string sts_of(const config::Values& set, config::Values environment = {}) {
  environment.insert({{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}, {"AWS_ROLE_ARN", "r"}});
  return std::get<WebIdentity>(s3_of(set, environment).credentials).sts.url();
}

TEST(StoreSettings, ATokenForAnotherServerDoesNotGoToAws) {
  for (const char* url : {"https://h", "https://s3.example.com", "https://s3.notamazonaws.com",
                          "https://s3-minio-1.us-east-2.elb.amazonaws.com",
                          "https://ec2-1-2-3-4.compute-1.amazonaws.com"}) {
    EXPECT_EQ(sts_of({{"s3.endpoint", url}}), url);
    EXPECT_EQ(sts_of({}, {{"AWS_ENDPOINT_URL_S3", url}}), url);
  }
  // MinIO needs no role.
  EXPECT_TRUE(settings_of({{"url", "s3://b"}, {"s3.endpoint", "https://h"}},
                          {{"AWS_WEB_IDENTITY_TOKEN_FILE", "/t"}}));
}

TEST(StoreSettings, ATokenDoesNotGoToS3AtAws) {
  for (const char* url :
       {"https://s3-fips.us-east-2.amazonaws.com", "https://S3.dualstack.us-east-2.amazonaws.com",
        "https://bucket.vpce-1a-2b.s3.us-east-2.vpce.amazonaws.com"}) {
    EXPECT_EQ(sts_of({}, {{"AWS_ENDPOINT_URL_S3", url}}), "https://sts.us-east-2.amazonaws.com");
  }
}

TEST(StoreSettings, TheGeneralEndpointServesEachServiceWithoutItsOwn) {
  config::Values variables{{"AWS_ENDPOINT_URL", "https://all"}};
  EXPECT_EQ(sts_of({}, variables), "https://all");
  variables["AWS_ENDPOINT_URL_S3"] = "https://s3";
  EXPECT_EQ(sts_of({}, variables), "https://all");
  EXPECT_EQ(sts_of({{"s3.endpoint", "https://set"}}, variables), "https://set");
  variables["AWS_ENDPOINT_URL_STS"] = "https://sts";
  EXPECT_EQ(sts_of({}, variables), "https://sts");
}

TEST(StoreSettings, EachPartitionOfAwsHasItsDomain) {
  for (const std::string place :
       {"us-gov-west-1.amazonaws.com", "cn-north-1.amazonaws.com.cn", "eusc-de-east-1.amazonaws.eu",
        "us-iso-east-1.c2s.ic.gov", "us-isob-east-1.sc2s.sgov.gov", "eu-isoe-west-1.cloud.adc-e.uk",
        "us-isof-south-1.csp.hci.ic.gov"}) {
    const config::Values set{{"s3.region", place.substr(0, place.find('.'))}};
    EXPECT_EQ(s3_of(set, key_variables()).server.host(), "b.s3." + place);
    EXPECT_EQ(sts_of(set), "https://sts." + place);
  }
}

TEST(StoreSettings, VariablesChooseFipsAndDualStackServers) {
  const auto hosts = [](const config::Values& set, const char* fips, const char* dual_stack) {
    config::Values variables{{"AWS_USE_FIPS_ENDPOINT", fips},
                             {"AWS_USE_DUALSTACK_ENDPOINT", dual_stack}};
    const std::string sts = sts_of(set, variables);
    variables.merge(key_variables());
    return s3_of(set, variables).server.host() + " " + sts;
  };
  const config::Values set{{"s3.region", "r"}};
  EXPECT_EQ(hosts(set, "false", "0"), "b.s3.r.amazonaws.com https://sts.r.amazonaws.com");
  EXPECT_EQ(hosts(set, "True", ""), "b.s3-fips.r.amazonaws.com https://sts-fips.r.amazonaws.com");
  EXPECT_EQ(hosts(set, "", "true"), "b.s3.dualstack.r.amazonaws.com https://sts.r.api.aws");
  EXPECT_EQ(hosts(set, "true", "true"),
            "b.s3-fips.dualstack.r.amazonaws.com https://sts-fips.r.api.aws");
  EXPECT_EQ(hosts({{"s3.region", "us-gov-west-1"}}, "true", ""),
            "b.s3-fips.us-gov-west-1.amazonaws.com https://sts.us-gov-west-1.amazonaws.com");
  EXPECT_EQ(hosts({{"s3.region", "r"}, {"s3.fips", "false"}}, "true", ""), hosts(set, "", ""));
  EXPECT_EQ(hosts({{"s3.endpoint", "https://h"}}, "true", "true"), "h https://h");
}

TEST(StoreSettings, AContainerAsksOnlyItsAgentWithoutTls) {
  const std::string full = "AWS_CONTAINER_CREDENTIALS_FULL_URI";
  const std::string relative = "AWS_CONTAINER_CREDENTIALS_RELATIVE_URI";
  const auto url_of = [](const config::Values& environment) -> std::string {
    const auto settings = settings_of({{"url", "s3://b"}, {"s3.region", "r"}}, environment);
    if (!settings) return "refused";
    const auto* role = std::get_if<ContainerRole>(&std::get<S3Settings>(*settings).credentials);
    return role == nullptr ? "another source" : role->agent.url() + role->target.reveal();
  };
  EXPECT_EQ(url_of({{relative, "/v2/a"}, {full, "https://h/"}}), "http://169.254.170.2/v2/a");
  EXPECT_EQ(url_of({{relative, ".example.com/a"}}), "refused");
  for (const char* url :
       {"http://169.254.170.23/v1/credentials", "http://[fd00:ec2::23]/v1",
        "http://127.0.0.2:81/a?b=%2F", "http://[::1]/", "http://localhost/", "https://h/a"}) {
    EXPECT_EQ(url_of({{full, url}}), url);
  }
  for (const char* url : {"http://h/", "http://10.0.0.1/", "http://127.0.0.1.example.com/",
                          "http://[7f00::1]/", "file:///a", "a"}) {
    EXPECT_EQ(url_of({{full, url}}), "refused") << url;
  }
  config::Values with_key = key_variables();
  with_key[relative] = "/a";
  EXPECT_EQ(url_of(with_key), "another source");
  EXPECT_EQ(sts_of({}, {{relative, "/a"}}), "https://sts.us-east-2.amazonaws.com");
}

}  // namespace
}  // namespace moldau::objects
