using GrainDb.Membership;
using GrainDb.Membership.Files;
using GrainDb.Membership.Starting;
using GrainDb.Membership.Wire;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>The groups of several regions, with real files, sockets and TLS, but without silos.</summary>
[OnlyInCi]
public sealed class RegionGroupTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [LongFact]
    public async Task Nodes_that_join_at_once_make_one_group_and_a_token_works_through_any_region()
    {
        await using var members = new Members();
        var eu = await members.JoinAsync("eu1", region: "eu");
        var us = await Task.WhenAll(
            Enumerable.Range(1, 3).Select(number => members.JoinAsync($"us{number}", eu, region: "us"))
        );
        await Members.AllVoteAsync(us);
        Assert.Single(us, member => member.Directory.Replica!.IsFirst);
        Assert.All(us, member =>
            Assert.True(member.Directory is { FirstKey: null, Claim: null, Origin: { Founder: "eu1", Region: "us" } })
        );
        Assert.Equal("eu1", Assert.Single(eu.Replica.Value!.Voters.Voters).Node);

        var ap = await members.JoinAsync("ap1", us[1], region: "ap"); // with the token of eu
        await File.WriteAllTextAsync(
            members["token"],
            (await new JoinTokens(() => ap, TimeProvider.System).CreateAsync("ap", TimeSpan.FromHours(1), Token)).Token,
            Token
        );
        var second = await members.JoinAsync("eu2", ap, members["token"], region: "eu");
        await Members.UntilAsync(() => second.Regions.Nodes.Count == 4 && us[2].Regions.Nodes.Count == 3);
        Assert.Equal(
            ["ap1=ap", "eu1=eu", "eu2=eu"],
            us[2].Regions.Nodes.Select(node => $"{node.Key}={node.Value}").Order(StringComparer.Ordinal)
        );

        await RefusedAsync("region us has a node us1", () =>
            members.StartAsync("us1", eu, data: members["other"], region: "ap")
        );
        await RefusedAsync("name the region of node x with --region", () => members.StartAsync("x", eu));
        var good = (await File.ReadAllTextAsync(members.TokenFile, Token)).Trim();
        await File.WriteAllTextAsync(members["token"], good[..^1] + (good[^1] == '0' ? '1' : '0'), Token);
        await RefusedAsync("has expired, was revoked, or is wrong", () =>
            members.StartAsync("x", ap, members["token"], region: "ap")
        );
        await members.StopAsync(ap);
        await RefusedAsync("--region us: node ap1 belongs to region ap", () => members.StartAsync("ap1", region: "us"));
        await RefusedAsync("was only on the former disk of node ap1", () =>
            members.StartAsync("ap1", eu, data: members["empty"], region: "ap")
        );
    }

    [LongFact]
    public async Task A_region_restarts_alone_and_is_found_at_its_new_address_for_links()
    {
        await using var members = new Members();
        var eu = await members.JoinAsync("eu1", region: "eu");
        var us = await members.JoinAsync("us1", eu, region: "us");
        await Members.UntilAsync(() => eu.Directory.Addresses?.Length == 2);
        await members.StopAsync(eu, us);

        us = await members.JoinAsync("us1", tokenFile: "");
        Assert.Equal(("us", "eu"), (us.Self.Region, us.Regions.Nodes["eu1"]));
        eu = await members.JoinAsync("eu1", us, tokenFile: "");
        await Members.UntilAsync(() =>
            new[] { eu, us }.All(member =>
                member
                    .Directory.Addresses!.Select(entry => entry.Address)
                    .SequenceEqual([eu.Self.Address, us.Self.Address])
            )
        );

        await Assert.ThrowsAsync<IOException>(() => us.Regions.ConnectAsync("eu1", Token)); // no silo listens
        var former = eu.Regions.Listen(_ => Task.CompletedTask);
        using var listening = eu.Regions.Listen(stream => stream.CopyToAsync(stream, Token));
        former.Dispose();
        await using var link = await us.Regions.ConnectAsync("eu1", Token);
        var (sent, echo) = (new byte[9 << 20], new byte[9 << 20]); // more than a request may have
        Random.Shared.NextBytes(sent);
        await Task.WhenAll(link.WriteAsync(sent, Token).AsTask(), link.ReadExactlyAsync(echo, Token).AsTask())
            .WaitAsync(Hanging.Limit, Token);
        Assert.True(sent.AsSpan().SequenceEqual(echo));

        var address = new NodeAddress("eu1", eu.Self.Address, 0);
        Assert.Contains(
            "403",
            (
                await Assert.ThrowsAsync<IOException>(() =>
                    ClusterClient.OpenLinkAsync(eu.Trust, own: null, address, Token)
                )
            ).Message,
            StringComparison.Ordinal
        );
        var other = await Assert.ThrowsAsync<IOException>(() =>
            ClusterClient.OpenLinkAsync(eu.Trust, () => us.Certificate, address with { Node = "eu2" }, Token)
        );
        Assert.StartsWith("node eu1 responds at", other.Message, StringComparison.Ordinal);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() =>
            us.Regions.ConnectAsync("eu1", new CancellationToken(canceled: true))
        );
    }

    [Theory]
    [InlineData(null, null)]
    [InlineData("eu", "us")]
    public async Task A_database_that_changes_over_keeps_one_group_unless_it_names_a_region(
        string? named,
        string? groupOfSecond
    )
    {
        await using var members = new Members();
        Directory.CreateDirectory(members["old/a"]);
        await File.WriteAllTextAsync(members["old/a/node.json"], "{}", Token);
        Founding.Migrate(members["old"], "a", TextWriter.Null, TimeProvider.System, named);

        var a = await members.JoinAsync("a", tokenFile: "", data: members["old"], region: "eu");
        var b = await members.JoinAsync("b", a, members["old/join.token"], region: "us");

        Assert.Equal(
            (named, groupOfSecond, named is not null),
            (a.Self.Region, b.Self.Region, b.Directory.Replica!.IsFirst)
        );
    }

    [Theory]
    [InlineData(null, false)]
    [InlineData("eu", false)]
    [InlineData("eu", true)]
    public async Task A_membership_that_begins_anew_keeps_its_region(string? region, bool wasInterrupted)
    {
        await using var members = new Members();
        var cluster = new ClusterDirectory(members["old/a/cluster"]);
        Directory.CreateDirectory(members["old/a"]);
        cluster.Create();
        cluster.Origin = new(Founder: null, region);
        await File.WriteAllTextAsync(members["old/a/node.json"], "{}", Token);
        await File.WriteAllTextAsync(Path.Combine(cluster.Path, MemberOptions.CertificateFile), "", Token);
        if (wasInterrupted)
            Directory.Move(cluster.Path, cluster.Path + ".former");

        for (var attempt = 0; attempt < 2; attempt++)
        {
            Assert.True(Founding.TryBeginAnew(members["old"], "a", TextWriter.Null, TimeProvider.System, region: null));
            Assert.Equal(region, cluster.Founding!.Record.Region);
        }
    }

    private static async Task RefusedAsync(string reason, Func<Task> start) =>
        Assert.Contains(
            reason,
            (await Assert.ThrowsAsync<StartRefusedException>(start)).Message,
            StringComparison.Ordinal
        );
}
