using System.Net;
using GrainDb.Client;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;
using Orleans.Configuration;

namespace GrainDb.Server.Tests;

/// <summary>A silo as a user builds it, with the node <c>a</c>.</summary>
public sealed class UserSilo : IAsyncLifetime
{
    /// <summary>The name of a keyed client, and of its connection string, which leads to the silo's own port.</summary>
    public const string OverHttp = "over-http";

    private readonly TemporaryDirectory _data = new();
    private IHost? _host;
    private Task? _stopped;

    public int Port { get; } = TestPorts.Take();

    public int HttpPort { get; } = TestPorts.Take();

    /// <summary>Zero for a silo that takes no clients of Orleans.</summary>
    public int GatewayPort { get; init; }

    /// <summary>The silo whose cluster this one joins; null for a new cluster.</summary>
    public UserSilo? Primary { get; init; }

    public Action<GrainDbOptions>? Configure { get; init; }

    /// <summary>Runs before the silo is added to the host.</summary>
    public Action<IServiceCollection>? Before { get; init; }

    /// <summary>Runs after the silo is added to the host.</summary>
    public Action<IServiceCollection>? After { get; init; }

    public FatalErrors FatalErrors { get; } = new();

    public GrainDbClient Db => Get<GrainDbClient>();

    public GrainDbClient HttpDb => _host!.Services.GetRequiredKeyedService<GrainDbClient>(OverHttp);

    public Task WaitUntilReadyAsync() =>
        Get<LocalDatabase>().WaitUntilReadyAsync(TestContext.Current.CancellationToken).WaitAsync(Hanging.Limit);

    public T Get<T>()
        where T : notnull => _host!.Services.GetRequiredService<T>();

    /// <summary>Does not wait until the node is ready, because the first call has to.</summary>
    public async ValueTask InitializeAsync()
    {
        var builder = Host.CreateEmptyApplicationBuilder(settings: null);

        // As in the environment Development.
        builder.ConfigureContainer(
            new DefaultServiceProviderFactory(
                new ServiceProviderOptions { ValidateOnBuild = true, ValidateScopes = true }
            )
        );
        builder.Configuration.AddCommandLine([$"ConnectionStrings:{OverHttp}=http://127.0.0.1:{HttpPort};Timeout=60"]);
        Before?.Invoke(builder.Services);
        builder.UseOrleans(silo =>
            silo.UseLocalhostClustering(Port, GatewayPort, new IPEndPoint(IPAddress.Loopback, (Primary ?? this).Port))
                .ConfigureServices(services =>
                    services
                        .AddSingleton<IFatalErrorHandler>(FatalErrors)
                        .AddLogging(log => log.AddFakeLogging().AddFilter<FakeLoggerProvider>(null, LogLevel.Warning))
                        .AddKeyedGrainDbClient(OverHttp)
                        .AddSingleton<SavedGrains>()
                        .AddSingleton<LongCall>()
                        .AddSingleton<ILifecycleParticipant<ISiloLifecycle>>(provider =>
                            provider.GetRequiredService<LongCall>()
                        )
                )
                .AddGrainDb(options =>
                {
                    (options.Node, options.DataDirectory, options.Bootstrap) = ("a", _data.Path, ["a"]);
                    (options.HttpPort, options.Timeout) = (HttpPort, TimeSpan.FromSeconds(60));
                    Configure?.Invoke(options);
                })
                .Configure<SiloMessagingOptions>(options => options.ResponseTimeout = Hanging.Limit)
                .Configure<ConnectionOptions>(options => options.OpenConnectionTimeout = Hanging.Limit)
                .Configure<SiloOptions>(options => options.SiloName = "the-name-of-the-node-wins")
        );
        After?.Invoke(builder.Services);
        _host = builder.Build();
        await _host.StartAsync().WaitAsync(Hanging.Limit);
    }

    public Task StopAsync() => _stopped ??= _host!.StopAsync().WaitAsync(Hanging.Limit);

    public async ValueTask DisposeAsync()
    {
        // Orleans cannot stop a silo whose start failed. It ends with the process.
        if (_host is not null && Get<IHostApplicationLifetime>().ApplicationStarted.IsCancellationRequested)
        {
            await StopAsync();
            _host.Dispose();
        }

        _data.Dispose();
    }
}
