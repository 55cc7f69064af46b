using System.Text;
using System.Text.Json;
using GrainDb.Membership;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Trust;
using GrainDb.Membership.Wire;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>Who gets a certificate, and who is let in with one.</summary>
public sealed class JoiningTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Only_a_valid_token_of_this_cluster_joins()
    {
        await using var members = new Members();
        await using var others = new Members();
        var a = await members.JoinAsync("a");
        var tokens = new JoinTokens(() => a, TimeProvider.System);
        var revoked = await tokens.CreateAsync("revoked", TimeSpan.FromHours(1), Token);
        Assert.True(await tokens.RevokeAsync(revoked.Info.Id, Token));
        Assert.False(await tokens.RevokeAsync(revoked.Info.Id, Token));
        var second = await tokens.CreateAsync("second", TimeSpan.FromHours(1), Token);
        var good = (await File.ReadAllTextAsync(members.TokenFile, Token)).Trim();

        await RefusedAsync("has expired, was revoked, or is wrong", revoked.Token);
        await RefusedAsync("has expired, was revoked, or is wrong", good[..^1] + (good[^1] == '0' ? '1' : '0'));
        await RefusedAsync("the token is of another cluster", await File.ReadAllTextAsync(others.TokenFile, Token));
        await RefusedAsync("holds no join token", "gdb_an_api_key");
        Assert.Contains(
            "belongs to no cluster",
            (await Assert.ThrowsAsync<StartRefusedException>(() => members.StartAsync("c", a, tokenFile: ""))).Message,
            StringComparison.Ordinal
        );
        var anonymous = new CertificateOrder(a.Self with { Node = "x" }, [], [], Token: null);
        using var stranger = ClusterClient.Of(a.Trust, own: null);
        Assert.Equal(VerdictKind.Refused, (await UntilAnsweredAsync(stranger, a, Calls.Join, anonymous)).Verdict.Kind);
        Assert.Equal(["first", "second"], (await tokens.ListAsync(Token)).Select(token => token.Name));

        // As PowerShell 5 saves it.
        await File.WriteAllTextAsync(members["token"], $"{second.Token}\r\n", Encoding.Unicode, Token);
        Assert.Equal("b", (await members.JoinAsync("b", a, members["token"])).Certificate.Node);

        async Task RefusedAsync(string reason, string token)
        {
            await File.WriteAllTextAsync(members["token"], token, Token);
            var refusal = await Assert.ThrowsAsync<StartRefusedException>(() =>
                members.StartAsync("b", a, members["token"])
            );
            Assert.Contains(reason, refusal.Message, StringComparison.Ordinal);
            Assert.DoesNotContain(token.Trim()[^12..], refusal.Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public async Task The_token_of_init_expires()
    {
        await using var members = new Members(new ShiftedTime(days: -2));
        var a = await members.JoinAsync("a");

        Assert.Contains(
            "has expired",
            (await Assert.ThrowsAsync<StartRefusedException>(() => members.StartAsync("b", a))).Message,
            StringComparison.Ordinal
        );
    }

    [Fact]
    public async Task Without_a_valid_certificate_of_this_cluster_nobody_reads_the_table()
    {
        await using var members = new Members(new ShiftedTime(days: -800));
        var authority = JsonSerializer
            .Deserialize(
                await File.ReadAllTextAsync(Path.Combine(members.Data, "founding"), Token),
                FileJson.Default.FoundingFile
            )!
            .Record.Authority;
        var a = await members.JoinAsync("a");
        var (now, read) = (TimeProvider.System.GetUtcNow(), new TableRead("", WantsTurn: false));
        using var valid = ClientOf(authority, now.AddDays(40)); // signed by a leader whose clock is ahead
        using var ended = ClientOf(authority, now.AddDays(-400));
        using var foreign = ClientOf(Authority.Create(now), now);
        using var none = ClusterClient.Of(a.Trust, own: null);

        await UntilAnsweredAsync(valid, a, Calls.ReadTable, read);
        foreach (var client in (ClusterClient[])[ended, foreign, none])
            Assert.Null((await client.TryAsync(a.Self.Address, Calls.ReadTable, read, Token)).Answer);
        using var ofOtherCluster = ClusterClient.Of(new ClusterTrust(Authority.Create(now).Certificate), own: null);
        Assert.Null((await ofOtherCluster.TryAsync(a.Self.Address, Calls.Authority, "", Token)).Answer);

        ClusterClient ClientOf(Authority issuer, DateTimeOffset issued)
        {
            using var key = Authority.NewKey();
            var certificate = NodeCertificate.Of(
                issuer.Issue("x", key.ExportSubjectPublicKeyInfo(), ["localhost"], issued),
                key
            );
            return ClusterClient.Of(a.Trust, () => certificate);
        }
    }

    [LongFact]
    public async Task An_old_certificate_is_renewed_with_a_new_key_and_an_ended_one_needs_a_token()
    {
        await using var members = new Members();
        var a = await members.JoinAsync("a");
        var b = await members.JoinAsync("b", a);
        var first = b.Certificate;
        await members.StopAsync(b);

        b = await members.JoinAsync("b", tokenFile: "");
        Assert.Equal(first.Pem, b.Certificate.Pem);
        await members.StopAsync(b);

        b = await members.JoinAsync("b", tokenFile: "", time: new ShiftedTime(days: 31));
        Assert.NotEqual(first.Certificate.GetPublicKey(), b.Certificate.Certificate.GetPublicKey());
        Assert.Equal(b.Certificate.Pem, b.Directory.Certificate!.Pem);
        await members.StopAsync(b);

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() =>
            members.StartAsync("b", tokenFile: "", time: new ShiftedTime(days: 400))
        );
        Assert.Contains("the certificate of node b ended", refusal.Message, StringComparison.Ordinal);
        Assert.NotEqual(
            b.Certificate.Pem,
            (await members.StartAsync("b", time: new ShiftedTime(days: 400))).Certificate.Pem
        );
    }

    [Fact, OnlyInCi]
    public async Task With_one_list_for_all_only_its_first_node_begins_the_cluster_even_if_it_started_before_init()
    {
        await using var members = new Members();
        var (port, data) = (TestPorts.Take(), members["later"]);
        var (join, token) = ($"localhost:{port}", Path.Combine(data, "join.token"));
        var second = members.StartAsync("b", tokenFile: token, data: data, join: join);
        var first = members.StartAsync("a", tokenFile: token, data: data, port: port, join: join);

        Founding.Init(data, TextWriter.Null, TimeProvider.System);

        Assert.Equal(
            ["a", "a"],
            (await Task.WhenAll(first, second).WaitAsync(Hanging.Limit, Token)).Select(member =>
                member.Directory.Origin!.Founder
            )
        );
    }

    [Fact]
    public async Task A_node_that_was_changed_over_too_does_not_begin_a_second_group_beside_the_one_of_its_token()
    {
        await using var members = new Members();
        Directory.CreateDirectory(members["old/b"]);
        await File.WriteAllTextAsync(members["old/b/node.json"], "{}", Token);
        Founding.Migrate(members["old"], "b", TextWriter.Null, TimeProvider.System);

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() =>
            members.StartAsync("b", data: members["old"], join: $"localhost:{TestPorts.Take()}")
        );
        Assert.Contains("its token is of another one", refusal.Message, StringComparison.Ordinal);
    }

    [Fact, OnlyInCi]
    public async Task A_second_init_on_the_new_disk_of_the_first_node_makes_no_second_database()
    {
        await using var members = new Members();
        await using var again = new Members();
        var (b, port) = (await members.JoinAsync("b"), TestPorts.Take());

        var refusal = await Assert.ThrowsAsync<StartRefusedException>(() =>
            again.StartAsync("a", port: port, join: $"127.0.0.1:{port},{b.Self.Address}")
        );
        Assert.Contains($"a cluster already runs at {b.Self.Address}", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Init_and_migration_refuse_directories_that_are_not_theirs()
    {
        await using var members = new Members();
        var token = await File.ReadAllTextAsync(members.TokenFile, Token);
        Assert.Throws<StartRefusedException>(() => Founding.Init(members.Data, TextWriter.Null, TimeProvider.System));
        var embedded = ServerOptionsReader.Read(
            new ConfigurationBuilder().Build(),
            new Dictionary<string, string> { ["Data"] = members.Data }
        );
        Assert.Throws<StartRefusedException>(() => OwnMembership.RequireSameMembership(embedded));
        await members.StopAsync(await members.StartAsync("a"));
        Assert.Throws<StartRefusedException>(() => OwnMembership.RequireSameMembership(embedded));
        Assert.Throws<StartRefusedException>(() => Founding.Init(members.Data, TextWriter.Null, TimeProvider.System));
        Assert.Throws<StartRefusedException>(() =>
            Founding.Migrate(members.Data, "b", TextWriter.Null, TimeProvider.System)
        );

        Assert.Equal(token, await File.ReadAllTextAsync(members.TokenFile, Token));
        if (!OperatingSystem.IsWindows())
        {
            foreach (var secret in (string[])["join.token", "admin.key", "a/cluster"])
                Assert.Equal(
                    UnixFileMode.None,
                    File.GetUnixFileMode(Path.Combine(members.Data, secret))
                        & (UnixFileMode.GroupRead | UnixFileMode.OtherRead | UnixFileMode.OtherExecute)
                );
        }
    }

    private static async Task<T> UntilAnsweredAsync<TRequest, T>(
        ClusterClient client,
        GroupMember member,
        Call<TRequest, T> call,
        TRequest request
    )
        where T : class
    {
        using var limit = new CancellationTokenSource(Hanging.Limit);
        while (true)
        {
            limit.Token.ThrowIfCancellationRequested();
            // A call has only seconds.
            if ((await client.TryAsync(member.Self.Address, call, request, Token)).Answer is { } answer)
                return answer;
        }
    }

    private sealed class ShiftedTime(int days) : TimeProvider
    {
        public override DateTimeOffset GetUtcNow() => base.GetUtcNow().AddDays(days);
    }
}
