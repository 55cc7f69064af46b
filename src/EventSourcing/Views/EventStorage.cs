using System.Reflection;
using GrainDb.Providers.Journals;
using GrainDb.Providers.Registration;
using GrainDb.Providers.Storage;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Orleans.EventSourcing;
using Orleans.Providers;
using Orleans.Storage;

namespace GrainDb.Providers.Views;

/// <summary>The provider of one name. It puts together the parts that each activation needs.</summary>
internal sealed class EventStorage : ILogViewAdaptorFactory, ILifecycleParticipant<ISiloLifecycle>
{
    private readonly GrainDbEventStorageOptions _options;
    private readonly IServiceProvider _silo;
    private readonly StateFormat _format;
    private readonly IGrainStorage? _old;
    private readonly IGrainContextAccessor _current;
    private readonly ILogger _logger;
    private readonly CancellationToken _stopping;

    public EventStorage(string name, IServiceProvider silo)
    {
        var provider = $"event storage '{name}'";
        _silo = silo;
        _options = silo.GetOptionsByName<GrainDbEventStorageOptions>(name);
        if (_options.SnapshotEvery < 0)
            throw Databases.Wrong(provider, $"SnapshotEvery is {_options.SnapshotEvery}; it must be 0 or more.");
        if (_options.MigrateFrom is { Length: > 0 } old)
            _old = silo.GetKeyedService<IGrainStorage>(old)
                ?? throw Databases.Wrong(provider, $"MigrateFrom is '{old}'; it must name a grain storage.");
        _format = new(silo.GetRequiredService<Databases>().Open(provider, _options), _options.GrainStorageSerializer);
        _current = silo.GetRequiredService<IGrainContextAccessor>();
        _logger = silo.GetRequiredService<ILogger<EventStorage>>();
        _stopping = silo.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
    }

    public bool UsesStorageProvider => false;

    public void Participate(ISiloLifecycle observer) =>
        observer.Subscribe(nameof(EventStorage), ServiceLifecycleStage.ApplicationServices, _format.Table.StartAsync);

    public ILogViewAdaptor<TLogView, TLogEntry> MakeLogViewAdaptor<TLogView, TLogEntry>(
        ILogViewAdaptorHost<TLogView, TLogEntry> hostGrain,
        TLogView initialState,
        string grainTypeName,
        IGrainStorage grainStorage,
        ILogConsistencyProtocolServices services
    )
        where TLogView : class, new()
        where TLogEntry : class
    {
        var journal = new Journal(_format.Table, services.GrainId);
        var snapshots = new Snapshots<TLogView>(journal, _format, _options, HashOfCode, _logger);
        var view = new ConfirmedView<TLogView, TLogEntry>(journal, snapshots, _format, TryApply)
        {
            OldLog = new(
                services.GrainId,
                grainTypeName,
                OldStoragesOf(hostGrain.GetType()),
                _silo.GetRequiredService<LateCopies>()
            ),
            ChecksEvents = _options.CheckEvents,
        };
        var attempts = new Attempts(_current.GrainContext, hostGrain, services, _logger, _stopping);
        return new EventAdaptor<TLogView, TLogEntry>(hostGrain, initialState, services, view, attempts);

        string HashOfCode() => ApplyingCode.HashOf(hostGrain.GetType(), typeof(TLogView), typeof(TLogEntry));

        // As with Orleans' own providers, an event counts even if the grain's code throws at it.
        bool TryApply(TLogView state, TLogEntry entry)
        {
            try
            {
                hostGrain.UpdateView(state, entry);
                return true;
            }
            catch (Exception exception)
            {
                services.CaughtUserCodeException(nameof(hostGrain.UpdateView), nameof(EventStorage), exception);
                return false;
            }
        }
    }

    /// <summary>Orleans would choose the grain's storage in this way, but fail if the silo has none.</summary>
    private IGrainStorage[] OldStoragesOf(Type grain)
    {
        var own = grain.GetCustomAttributes<StorageProviderAttribute>().FirstOrDefault() is { } named
            ? _silo.GetKeyedService<IGrainStorage>(named.ProviderName)
            : _silo.GetService<IGrainStorage>();
        return [.. new[] { _old, own }.OfType<IGrainStorage>().Distinct()];
    }
}
