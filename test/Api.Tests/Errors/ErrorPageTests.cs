using System.Text.RegularExpressions;
using GrainDb.Api.Errors;

namespace GrainDb.Api.Tests.Errors;

/// <summary>The manual agrees with <see cref="ErrorTable"/>.</summary>
public sealed partial class ErrorPageTests
{
    private const string Header = "| code | status | outcome | meaning |";

    /// <summary>Words of the manual that only look like codes of the server.</summary>
    private static readonly string[] OtherNames =
    [
        "all_proxy",
        "charge_payment",
        "connect_failed",
        "connection_lost",
        "create_shipment",
        "expires_at",
        "exported_region",
        "exported_service",
        "http_proxy",
        "https_proxy",
        "kestrel_active_connections",
        "mem_limit",
        "no_answer",
        "otel_metric_overflow",
        "peer_region",
        "process_order",
        "protocol_error",
        "proxy_pass",
        "proxy_ssl_verify",
        "reserve_inventory",
        "second_writer",
        "shared_buffers",
        "shorter_keep",
        "untrusted_certificate",
        "wrong_content",
    ];

    [GeneratedRegex("(?<=`)(?!graindb_)[a-z]+(?:_[a-z]+)+(?=`)", RegexOptions.None, matchTimeoutMilliseconds: 60_000)]
    private static partial Regex Code { get; }

    [Fact]
    public void The_page_of_error_codes_has_the_table_of_the_server()
    {
        const string Page = "docs/error-codes.md";
        var rows = Enum.GetValues<ErrorCode>().Select(ErrorTable.Of).OrderBy(row => row.Name, StringComparer.Ordinal);
        string[] lines =
        [
            .. File.ReadLines(Path.Combine(Repository.Root, Page)).TakeWhile(line => line != Header),
            Header,
            "|---|---|---|---|",
            .. rows.Select(row =>
                $"| `{row.Name}` | {row.Status} | `{ErrorTable.NameOf(row.Outcome)}` | {row.Title}. {row.Explanation} |"
            ),
        ];

        GeneratedFile.Check(Page, lines);
    }

    [Fact]
    public void Every_code_that_the_manual_names_exists()
    {
        string[] readmes = ["README.md", "CHANGELOG.md", "src/Client/README.md", "src/Server/README.md"];
        var named = Directory
            .EnumerateFiles(Path.Combine(Repository.Root, "docs"), "*.md", SearchOption.AllDirectories)
            .Concat(readmes.Select(page => Path.Combine(Repository.Root, page)))
            .SelectMany(page => Code.Matches(File.ReadAllText(page)), (_, match) => match.Value)
            .Except(OtherNames, StringComparer.Ordinal)
            .ToList();

        Assert.Contains("txn_conflict", named);
        Assert.All(named, name => Assert.NotNull(ErrorTable.Find(name)));
    }
}
