using System.Net;
using GrainDb.Providers.Clustering;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace GrainDb.Providers.Tests;

/// <summary>
/// No silo may keep its own table on its own node, but the table's transactions must work on both kinds of rows.
/// </summary>
public sealed class MembershipTests(Hosts hosts)
{
    private static readonly DateTime Noon = new(2026, 1, 1, 12, 0, 0, DateTimeKind.Utc);

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_write_needs_both_etags_and_stores_its_version(Way way)
    {
        var (table, silo) = (Open(way), Silo(1));
        var empty = (await table.ReadAllAsync(Token)).Version;
        Assert.Equal(0, empty.Version);
        Assert.NotEmpty(empty.VersionEtag);
        Assert.Single(
            await Task.WhenAll(
                Enumerable.Range(0, 20).Select(_ => table.InsertRowAsync(silo, new(7, empty.VersionEtag), Token))
            ),
            true
        );

        var first = await table.ReadRowAsync(silo.SiloAddress, Token);
        var etag = Assert.Single(first.Members).Item2;
        Assert.Equal(7, first.Version.Version);
        Assert.False(await table.InsertRowAsync(silo, first.Version.Next(), Token));
        Assert.False(await table.InsertRowAsync(Silo(2), empty.Next(), Token));
        Assert.False(await table.UpdateRowAsync(Silo(2), etag, first.Version.Next(), Token));
        Assert.False(await table.UpdateRowAsync(silo, etag, empty.Next(), Token));

        silo.AddSuspector(Silo(2).SiloAddress, Noon);
        silo.AddSuspector(Silo(2).SiloAddress, Noon.AddSeconds(1));
        Assert.True(await table.UpdateRowAsync(silo, etag, first.Version.Next(), Token));
        var second = await table.ReadAllAsync(Token);
        Assert.Equal(
            (8, silo.ToFullString()),
            (second.Version.Version, Assert.Single(second.Members).Item1.ToFullString())
        );
        Assert.False(await table.UpdateRowAsync(silo, etag, second.Version.Next(), Token));
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task A_heartbeat_fails_no_vote_and_no_vote_takes_it_back(Way way)
    {
        var table = Open(way);
        await InsertAsync(table, Silo(1));
        var before = await table.ReadAllAsync(Token);

        await table.UpdateIAmAliveAsync(
            new() { SiloAddress = Silo(1).SiloAddress, IAmAliveTime = Noon.AddHours(1) },
            Token
        );

        Assert.Equal(before.Version, (await table.ReadAllAsync(Token)).Version);
        Assert.True(await table.UpdateRowAsync(Silo(1), before.Members[0].Item2, before.Version.Next(), Token));
        Assert.Equal(Noon.AddHours(1), (await table.ReadAllAsync(Token)).Members[0].Item1.IAmAliveTime);
    }

    [Theory, InlineData(Way.Network), InlineData(Way.OwnNode)]
    public async Task Only_old_rows_of_dead_silos_go_and_gateways_are_active_with_a_port(Way way)
    {
        var table = Open(way);
        await InsertAsync(
            table,
            [
                .. Enum.GetValues<SiloStatus>().Select(status => Silo((int)status, status)),
                Silo(10, proxyPort: 0),
                Silo(11, SiloStatus.Dead),
            ]
        );
        await table.UpdateIAmAliveAsync(
            new() { SiloAddress = Silo(11).SiloAddress, IAmAliveTime = Noon.AddHours(2) },
            Token
        );

        Assert.Equal(
            [new Uri("gwy.tcp://127.0.0.1:30000/3")],
            await new GrainDbGatewayList(table, Options.Create(new GatewayOptions())).GetGateways()
        );
        await table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(Noon.AddHours(1)), Token);
        await table.DeleteMembershipTableEntriesAsync("blu", Token);
        Assert.Equal(
            [0, 1, 2, 3, 4, 5, 10, 11],
            (await table.ReadAllAsync(Token)).Members.Select(row => row.Item1.SiloAddress.Generation).Order()
        );

        await table.DeleteMembershipTableEntriesAsync("blue", Token);
        Assert.Empty((await table.ReadAllAsync(Token)).Members);
    }

    private static MembershipEntry Silo(int generation, SiloStatus status = SiloStatus.Active, int proxyPort = 30000) =>
        new()
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, generation),
            Status = status,
            ProxyPort = proxyPort,
            SiloName = "name",
            HostName = "host",
            RoleName = "role",
            UpdateZone = 1,
            FaultZone = 2,
            StartTime = Noon.AddHours(-1),
            IAmAliveTime = Noon,
        };

    private static async Task InsertAsync(GrainDbMembershipTable table, params MembershipEntry[] silos)
    {
        foreach (var silo in silos)
            Assert.True(await table.InsertRowAsync(silo, (await table.ReadAllAsync(Token)).Version.Next(), Token));
    }

    private GrainDbMembershipTable Open(Way way) => new(hosts.NewTable(way), "blue");
}
