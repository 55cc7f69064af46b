using System.Net;
using GrainDb.Membership.Starting;
using GrainDb.Silo.Clustering.Servers;
using GrainDb.Support.Processes;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Npgsql;
using Orleans.Configuration;
using Orleans.Runtime.MembershipService;

namespace GrainDb.Silo.Tests.Clustering;

/// <summary>
/// Our tables and queries under Orleans' own provider, on a real server: what <c>IMembershipTable</c> promises.
/// </summary>
[OnlyInCi]
public sealed class PostgresTableTests
{
    private static readonly DateTime Started = new(2026, 1, 2, 3, 4, 5, DateTimeKind.Utc);

    private static CancellationToken Cancelled => TestContext.Current.CancellationToken;

    private static async Task<AdoNetClusteringTable> OpenAsync(NpgsqlDataSource source, string cluster)
    {
        var table = new AdoNetClusteringTable(
            null!,
            Options.Create(new ClusterOptions { ClusterId = cluster, ServiceId = "graindb" }),
            Options.Create(new AdoNetClusteringSiloOptions { Invariant = "Npgsql", DataSource = source }),
            NullLogger<AdoNetClusteringTable>.Instance
        );
        await table.InitializeMembershipTableAsync(true, Cancelled);
        return table;
    }

    private static MembershipEntry Entry(int generation, SiloStatus status = SiloStatus.Joining) =>
        new()
        {
            SiloAddress = SiloAddress.New(IPAddress.Loopback, 11111, generation),
            SiloName = $"node{generation}",
            HostName = "host",
            Status = status,
            ProxyPort = 30000,
            StartTime = Started,
            IAmAliveTime = Started.AddSeconds(1),
        };

    private static async Task<object?> AskAsync(NpgsqlDataSource source, string sql)
    {
        await using var command = source.CreateCommand(sql);
        return await command.ExecuteScalarAsync(Cancelled);
    }

    [Fact]
    public async Task Nodes_that_start_at_once_make_one_table_and_it_keeps_its_promises()
    {
        await using var server = await PostgresServer.StartAsync();
        await Task.WhenAll(
            Enumerable.Range(0, 8).Select(_ => PostgresMembership.PrepareAsync(server.Connection, Cancelled))
        );
        await using var source = PostgresMembership.Connect(server.Connection);
        var table = await OpenAsync(source, "one");
        var other = await OpenAsync(source, "other");
        var empty = await table.ReadAllAsync(Cancelled);
        Assert.Equal(0, empty.Version.Version);
        Assert.Empty(empty.Members);

        // One of several writers on one version.
        var inserted = await Task.WhenAll(
            Enumerable
                .Range(1, 8)
                .Select(generation => table.InsertRowAsync(Entry(generation), empty.Version.Next(), Cancelled))
        );
        Assert.Single(inserted, done => done);
        var first = await table.ReadAllAsync(Cancelled);
        var (row, etag) = Assert.Single(first.Members);
        Assert.Equal(1, first.Version.Version);
        Assert.Equal(Entry(row.SiloAddress.Generation).ToFullString(), row.ToFullString());
        Assert.False(await table.InsertRowAsync(row, first.Version.Next(), Cancelled)); // it is there
        Assert.False(await table.UpdateRowAsync(Entry(99), etag, first.Version.Next(), Cancelled)); // it is not there
        // A change that fails leaves the version alone.
        Assert.Equal(1, (await table.ReadAllAsync(Cancelled)).Version.Version);

        row.Status = SiloStatus.Active;
        row.AddSuspector(Entry(50).SiloAddress, Started);
        Assert.False(await table.UpdateRowAsync(row, etag, empty.Version.Next(), Cancelled));
        Assert.True(await table.UpdateRowAsync(row, etag, first.Version.Next(), Cancelled));
        row.IAmAliveTime = Started.AddMinutes(1);
        await table.UpdateIAmAliveAsync(row, Cancelled);
        var second = await table.ReadRowAsync(row.SiloAddress, Cancelled);
        Assert.Equal(2, second.Version.Version);
        var read = Assert.Single(second.Members).Item1;
        Assert.Equal((row.ToFullString(), row.IAmAliveTime), (read.ToFullString(), read.IAmAliveTime));
        Assert.Empty((await table.ReadRowAsync(Entry(99).SiloAddress, Cancelled)).Members);

        // Active rows stay, whatever their age.
        Assert.True(await table.InsertRowAsync(Entry(60, SiloStatus.Dead), second.Version.Next(), Cancelled));
        await table.CleanupDefunctSiloEntriesAsync(new DateTimeOffset(Started).AddDays(1), Cancelled);
        Assert.Equal(row.SiloAddress, Assert.Single((await table.ReadAllAsync(Cancelled)).Members).Item1.SiloAddress);

        Assert.Empty((await other.ReadAllAsync(Cancelled)).Members); // another cluster in the same database
        await table.DeleteMembershipTableEntriesAsync("one", Cancelled);
        Assert.Equal(0L, await AskAsync(source, "SELECT count(*) FROM graindb_silo"));
    }

    [LongFact]
    public async Task Queries_that_are_there_are_left_alone_and_a_part_of_them_is_refused()
    {
        await using var server = await PostgresServer.StartAsync();
        await using var source = PostgresMembership.Connect(server.Connection);
        await AskAsync(
            source,
            "CREATE TABLE OrleansQuery (QueryKey varchar(64) PRIMARY KEY, QueryText varchar(8000) NOT NULL)"
        );
        foreach (var key in PostgresQueries.ByKey.Keys)
            await AskAsync(source, $"INSERT INTO OrleansQuery VALUES ('{key}', 'from a script')");
        await PostgresMembership.PrepareAsync(server.Connection, Cancelled);
        Assert.Equal(9L, await AskAsync(source, "SELECT count(*) FROM OrleansQuery WHERE QueryText = 'from a script'"));
        Assert.Equal(DBNull.Value, await AskAsync(source, "SELECT to_regclass('graindb_silo')::text"));

        await AskAsync(source, "DELETE FROM OrleansQuery WHERE QueryKey = 'CleanupDefunctSiloEntriesKey'");
        var refused = await Assert.ThrowsAsync<StartRefusedException>(() =>
            PostgresMembership.PrepareAsync(server.Connection, Cancelled)
        );
        Assert.Contains("OrleansQuery lacks CleanupDefunctSiloEntriesKey", refused.Message, StringComparison.Ordinal);
    }
}
