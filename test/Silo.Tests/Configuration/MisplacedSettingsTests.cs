using System.Text;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Configuration;

public sealed class MisplacedSettingsTests
{
    private static readonly Dictionary<string, string> NoOptions = [];

    [Theory]
    [InlineData("""{"Auth":"keys"}""", "Auth")]
    [InlineData("""{"GrainDb":{"Nodes":1},"auth":"keys"}""", "Auth")]
    [InlineData("""{"GrianDb":{"Auth":"keys"}}""", "Auth")]
    [InlineData("""{"GrainDb__Auth":"keys"}""", "Auth")]
    [InlineData("""{"Server":{"Auth":"keys"}}""", "Auth")]
    [InlineData("""{"Logging":{"GrainDb":{"Auth":"keys"}}}""", "Auth")]
    [InlineData("""{"tls-cert":"cert.pem"}""", "TlsCertificate")]
    [InlineData("""{"AllowedHosts":["a","b"]}""", "AllowedHosts")]
    [InlineData("""{"SagaServices":{"shop":{"Url":"http://shop"}}}""", "SagaServices")]
    public void A_setting_outside_its_section_prevents_the_start(string json, string key)
    {
        var refusal = Assert.Throws<StartRefusedException>(() => Load(json));

        Assert.EndsWith($"{{\"GrainDb\": {{\"{key}\": ...}}}}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_other_sections_that_the_server_reads_are_no_mistake() =>
        Assert.Equal(
            "keys",
            Load(
                """
                {"graindb":{"Auth":"keys"},"OTEL_EXPORTER_OTLP_ENDPOINT":"http://collector",
                 "Logging":{"LogLevel":{"GrainDb.Membership":"Debug"},"Console":{"LogLevel":{"Default":"None"}}}}
                """
            )["GrainDb:Auth"]
        );

    [Theory]
    [InlineData("""{"AllowedHosts":"*","AWS":{"Region":"eu"},"Auth":{"Authority":"x"}}""")]
    [InlineData("""{"allowedHosts":"*"}""")]
    [InlineData("""{"Services":{"graindb":{"http":["http://localhost:8080"]}}}""")]
    [InlineData("""{"MyApp":{"GrainDb":{"Node":"a"}}}""")]
    [InlineData("""{"ConnectionStrings":{"GrainDbHttp":"http://localhost:8080"}}""")]
    [InlineData("""{"Otlp":{"Endpoint":"http://collector"},"Tls":{"Cert":"cert.pem"}}""")]
    public void The_appsettings_of_another_program_are_left_alone(string json) => Assert.Empty(CheckShared(json));

    [Theory]
    [InlineData("""{"Region":"eu-west-1"}""", "Region")]
    [InlineData("""{"Auth":"Bearer"}""", "Auth")]
    [InlineData("""{"Grains":{"Nodes":3}}""", "Nodes")]
    [InlineData("""{"SagaServices":{"shop":{"Url":"http://shop"}}}""", "SagaServices")]
    public void What_may_be_ours_in_appsettings_gets_a_warning(string json, string key) =>
        Assert.Contains($"{{\"{key}\": ...}}", Assert.Single(CheckShared(json)), StringComparison.Ordinal);

    [Theory]
    [InlineData("""{"Auth":"keys"}""")]
    [InlineData("""{"auth":"Keys"}""")]
    [InlineData("""{"Grain":{"Auth":"keys"}}""")]
    [InlineData("""{"GrainDb__Auth":"keys"}""")]
    public void A_misplaced_wish_for_keys_in_appsettings_prevents_the_start(string json) =>
        Assert.Throws<StartRefusedException>(() => CheckShared(json));

    [Theory]
    [InlineData("GRAINDB_AUTH", "Auth")]
    [InlineData("GrainDb.Auth", "Auth")]
    [InlineData("GraindDb__Auth", "Auth")]
    [InlineData("DOTNET_GrainDb__Auth", "Auth")]
    [InlineData("Auth", "Auth")]
    [InlineData("GRAINDB_MAX_VALUE_BYTES", "MaxValueBytes")]
    [InlineData("GRAINDB_TLS_CERT", "TlsCertificate")]
    public void A_variable_that_looks_like_a_setting_is_warned_of(string variable, string key) =>
        Assert.Equal(
            [$"the variable {variable} has no effect; the setting is GrainDb__{key}"],
            MisplacedSettings.WarnOfVariables([variable], NoOptions)
        );

    [Theory]
    [InlineData("GrainDb__Auth GRAINDB__AUTH Logging__LogLevel__Default PATH REGION")]
    [InlineData("Logging__LogLevel__GrainDb.Membership")]
    [InlineData("GRAINDB_ENDPOINT GRAINDB_KEY GRAINDB_CA")]
    [InlineData("GRAINDB_SERVICE_HOST GRAINDB_SERVICE_PORT_HTTP GRAINDB_PORT GRAINDB_PORT_8080_TCP_ADDR")]
    public void Variables_of_settings_of_the_client_and_of_Kubernetes_are_not(string variables) =>
        Assert.Empty(MisplacedSettings.WarnOfVariables(variables.Split(' '), NoOptions));

    [Fact]
    public void A_variable_that_a_script_passes_on_as_an_option_is_not() =>
        Assert.Empty(
            MisplacedSettings.WarnOfVariables(["GRAINDB_DATA"], new Dictionary<string, string> { ["Data"] = "data" })
        );

    private static IConfigurationRoot Load(string json)
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory["c.json"], json);
        return ConfigurationSources.Load(directory["c.json"]);
    }

    private static IReadOnlyList<string> CheckShared(string json)
    {
        using var stream = new MemoryStream(Encoding.UTF8.GetBytes(json));
        var file = new ConfigurationBuilder().AddJsonStream(stream).Build();
        return MisplacedSettings.CheckSharedFile("appsettings.json", file);
    }
}
