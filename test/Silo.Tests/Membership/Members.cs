using System.Diagnostics;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Interfaces.Ring;
using GrainDb.Membership;
using GrainDb.Membership.Leading;
using GrainDb.Membership.Wire;
using GrainDb.Silo.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Logging.Abstractions;

namespace GrainDb.Silo.Tests.Membership;

/// <summary>Members of one cluster in this process, with real files, sockets and TLS, but without silos.</summary>
internal sealed class Members : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<GroupMember> _running = [];

    /// <param name="time">The clock of <c>init</c>; null for the true one.</param>
    public Members(TimeProvider? time = null) => Founding.Init(Data, TextWriter.Null, time ?? TimeProvider.System);

    public string Data => _directory["data"];

    public string TokenFile => Path.Combine(Data, "join.token");

    /// <summary>The node that the database has removed.</summary>
    public string? Removed { get; set; }

    /// <summary>The rows of nodes that the catalog has.</summary>
    public IReadOnlyList<CatalogNode> Rows { get; set; } = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public string this[string name] => _directory[name];

    public static Task UntilAsync(Func<bool> condition) => UntilAsync(() => Task.FromResult(condition()));

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        var waited = Stopwatch.StartNew();
        while (!await condition())
        {
            Assert.True(waited.Elapsed < Hanging.Limit);
            await Task.Delay(20, Token); // between two looks; the group raises no event
        }
    }

    public static async Task<T> AskAsync<TRequest, T>(GroupMember member, Call<TRequest, T> call, TRequest request)
        where T : class =>
        await member.Link.AskAsync(call, request, Hanging.Limit, Token) ?? throw new TimeoutException(call.Path);

    /// <summary>Starts a node on a new port, and waits until it has found the leader.</summary>
    public async Task<GroupMember> JoinAsync(
        string node,
        GroupMember? through = null,
        string? tokenFile = null,
        string? data = null,
        TimeProvider? time = null,
        string? region = null,
        string? advertise = null
    )
    {
        var member = await StartAsync(node, through, tokenFile, data, time, region: region, advertise: advertise);
        await member.JoinAsync();
        return member;
    }

    public async Task<GroupMember> StartAsync(
        string node,
        GroupMember? through = null,
        string? tokenFile = null,
        string? data = null,
        TimeProvider? time = null,
        int? port = null,
        string? join = null,
        string? region = null,
        string? advertise = null
    )
    {
        var settings = new Dictionary<string, string>
        {
            ["Node"] = node,
            ["Data"] = data ?? Data,
            ["ClusterPort"] = $"{port ?? TestPorts.Take()}",
            ["Join"] = join ?? through?.Self.Address ?? "",
            ["TokenFile"] = tokenFile ?? TokenFile,
        };
        if (region is not null)
            settings["Region"] = region;
        if (advertise is not null)
            settings["Advertise"] = advertise;
        var options = (SingleNodeOptions)ServerOptionsReader.Read(new ConfigurationBuilder().Build(), settings);
        var member = await GroupMember.StartAsync(
            options.Member,
            new DirectoryOwnership(new NativeFileSystem(), options.NodeDirectory, Guid.NewGuid()),
            time ?? TimeProvider.System,
            NullLoggerFactory.Instance,
            Token
        );
        member.StateOf = name => name == Removed ? NodeState.Removed : NodeState.Active;
        member.Nodes = () => Rows;
        lock (_running)
            _running.Add(member);
        return member;
    }

    public async Task<(GroupMember A, GroupMember B, GroupMember C)> ThreeVotersAsync()
    {
        var a = await JoinAsync("a");
        var b = await JoinAsync("b", a);
        var c = await JoinAsync("c", b); // a node that does not lead passes the request on
        await AllVoteAsync(a, b, c);
        return (a, b, c);
    }

    public static Task AllVoteAsync(params GroupMember[] members) =>
        UntilAsync(() =>
            members.All(member =>
                member.Replica.Value!.Voters is { IsJoint: false } known
                && known.Voters.ToHashSet().SetEquals(members.Select(other => other.Replica.Value!.Replica))
            )
        );

    public async Task StopAsync(params GroupMember[] members)
    {
        _running.RemoveAll(members.Contains);
        await Task.WhenAll(members.Select(member => member.DisposeAsync().AsTask()));
    }

    public async ValueTask DisposeAsync()
    {
        await StopAsync([.. _running]);
        _directory.Dispose();
    }
}
