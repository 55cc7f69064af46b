using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using System.Reflection;
using GrainDb.Engine.Control;
using GrainDb.Silo.Clustering;
using GrainDb.Silo.Configuration;
using GrainDb.Silo.Hosting;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Abstractions;
using Microsoft.Extensions.Options;
using Orleans.Configuration;
using Orleans.Dashboard;
using Orleans.Serialization.TypeSystem;

namespace GrainDb.Silo.Tests.Hosting;

/// <summary>What the server assumes of Orleans (docs/dependencies.md).</summary>
public sealed class OrleansInternalsTests : IAsyncDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly List<RunningNode> _nodes = [];

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async ValueTask DisposeAsync()
    {
        foreach (var node in _nodes)
        {
            if (!node.IsGivenUp)
                await node.GiveUpAsync().WaitAsync(Hanging.Limit, Token);
            await node.DisposeAsync().AsTask().WaitAsync(Hanging.Limit, Token);
        }

        _directory.Dispose();
    }

    [Fact]
    public async Task A_connection_s_socket_gets_the_timeout()
    {
        Assert.SkipUnless(OperatingSystem.IsLinux(), "only Linux has the option");
        var timeout = new TaskCompletionSource<int>(TaskCreationOptions.RunContinuationsAsynchronously);
        var node = await StartHalfwayAsync(silo =>
            silo.Configure<SiloConnectionOptions>(options =>
                options.ConfigureSiloInboundConnection(builder =>
                    builder.Use(next =>
                        connection =>
                        {
                            timeout.TrySetResult(UserTimeoutOf(connection));
                            return next(connection);
                        }
                    )
                )
            )
        );

        using var client = new TcpClient();
        await client.ConnectAsync(AddressOf(node).Endpoint, Token);

        Assert.Equal(4500, await timeout.Task.WaitAsync(Hanging.Limit, Token));
    }

    [Fact]
    public async Task A_silo_ends_in_the_middle_of_its_start()
    {
        var node = await StartHalfwayAsync();

        await node.GiveUpAsync().WaitAsync(Hanging.Limit, Token);

        Assert.True(node.Services.GetRequiredService<Orleans.Runtime.Silo>().SiloTerminated.IsCompleted);
        using var successor = new TcpListener(AddressOf(node).Endpoint);
        successor.Start();
    }

    [Fact]
    public async Task Hosts_share_the_type_names_and_the_dashboard_s_files()
    {
        var (one, other) = (await StartHalfwayAsync(), await StartHalfwayAsync());
        var files = typeof(DashboardOptions).Assembly.GetType(
            "Orleans.Dashboard.EmbeddedAssetProvider",
            throwOnError: true
        )!;

        Assert.All([files, typeof(TypeResolver), typeof(TypeConverter)], type =>
            Assert.Same(one.Services.GetRequiredService(type), other.Services.GetRequiredService(type))
        );
    }

    [Fact]
    public async Task The_dashboard_s_profiler_is_found()
    {
        var node = await StartHalfwayAsync(silo => silo.Configure<GrainProfilerOptions>(all => all.TraceAlways = true));

        Assert.True(node.Services.GetRequiredService<RequestProfiler>().IsOn);
    }

    [Fact]
    public async Task Each_silenced_category_has_a_logger()
    {
        using var used = new UsedCategories();
        await using var filters = new ServiceCollection().AddLogging(new StartPhase().Filter).BuildServiceProvider();

        await StartHalfwayAsync(silo => silo.Services.AddSingleton<ILoggerProvider>(used));

        var silenced = filters.GetRequiredService<IOptions<LoggerFilterOptions>>().Value.Rules;
        Assert.NotEmpty(silenced);
        Assert.Empty(silenced.Select(rule => rule.CategoryName).Except(used.Names));
    }

    [Fact]
    public async Task A_silo_tells_its_address_and_generation_first()
    {
        var node = await StartHalfwayAsync();
        var silo = AddressOf(node);

        Assert.Equal(SiloAnswer.Itself, await AskAsync(silo));
        Assert.Equal(SiloAnswer.Gone, await AskAsync(SiloAddress.New(silo.Endpoint, silo.Generation - 1)));

        async Task<SiloAnswer> AskAsync(SiloAddress address)
        {
            // A call waits for only a second, which a busy machine may need.
            var answer = SiloAnswer.Silence;
            for (var calls = 0; answer == SiloAnswer.Silence && calls < Hanging.Limit.TotalSeconds; calls++)
                answer = await node.Services.GetRequiredService<SiloCall>().AskAsync(address);
            return answer;
        }
    }

    private static SiloAddress AddressOf(RunningNode node) =>
        node.Services.GetRequiredService<ILocalSiloDetails>().SiloAddress;

    private static int UserTimeoutOf(ConnectionContext connection)
    {
        const int TcpUserTimeout = 18;
        var value = new byte[sizeof(int)];
        var fields = connection.GetType().GetFields(BindingFlags.Instance | BindingFlags.NonPublic);
        var socket = fields.Select(field => field.GetValue(connection)).OfType<Socket>().Single();
        socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, TcpUserTimeout, value);
        return BitConverter.ToInt32(value);
    }

    /// <summary>Starts a host of the server, and holds it when its silo listens but is not active yet.</summary>
    private async Task<RunningNode> StartHalfwayAsync(Action<ISiloBuilder>? configure = null)
    {
        var data = _directory[$"data{_nodes.Count}"];
        var configuration = new ConfigurationBuilder()
            .AddInMemoryCollection([new("GrainDb:LogLevel", "Error")])
            .Build();
        var options = ServerOptionsReader.Read(configuration, new Dictionary<string, string> { ["Data"] = data });
        var plan = new NodePlan(
            new()
            {
                Name = "node1",
                DataDirectory = Path.Combine(data, "node1"),
                BootstrapNodes = ["node1"],
            },
            IPAddress.Loopback,
            TestPorts.Take(),
            GatewayPort: 0,
            options.ClusterId,
            new MembershipChoice.Own()
        )
        {
            IsEmbedded = true,
            AddMembership = silo =>
            {
                silo.UseFileMembership(Path.Combine(data, "cluster"), hasOtherProcesses: false);
                configure?.Invoke(silo);
            },
        };
        var host = NodeHost.Build(plan, options, configuration, TimeProvider.System, new StartPhase());
        var node = new RunningNode(plan.Node.Name, host) { Region = plan.Node.Region, Url = "" };
        _nodes.Add(node);
        var held = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        node.Services.GetRequiredService<ISiloLifecycle>()
            .Subscribe("hold", ServiceLifecycleStage.ApplicationServices, givenUp =>
            {
                held.SetResult();
                return new TaskCompletionSource().Task.WaitAsync(givenUp);
            });
        await Task.WhenAny(held.Task, node.StartAsync()).Unwrap().WaitAsync(Hanging.Limit, Token);
        return node;
    }

    private sealed class UsedCategories : ILoggerProvider
    {
        public ConcurrentBag<string> Names { get; } = [];

        public ILogger CreateLogger(string categoryName)
        {
            Names.Add(categoryName);
            return NullLogger.Instance;
        }

        public void Dispose() { }
    }
}
