using System.Net;
using GrainDb.Engine.Storage;
using GrainDb.Engine.Wal;
using GrainDb.Grains.Node;
using GrainDb.Membership;
using GrainDb.Membership.Starting;
using GrainDb.Server;
using GrainDb.Server.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Orleans.Configuration;

namespace Orleans.Hosting;

/// <summary>Lets silos that each hold a node do without any other service.</summary>
public static class GrainDbMembership
{
    private static readonly SettingNames Names = new(
        nameof(GrainDbMembershipOptions.Join),
        nameof(GrainDbMembershipOptions.TokenFile),
        nameof(GrainDbMembershipOptions.ClusterPort),
        "a clustering provider and Bootstrap"
    );

    /// <summary>
    /// Keeps the membership table on the disks of the silos' nodes, in place of a clustering provider. <c>graindb
    /// init</c> creates the database, in place of <see cref="GrainDbOptions.Bootstrap"/>. It turns on TLS between
    /// silos, and turns off gossip. In <c>GrainDb.Testing</c> it does nothing.
    /// </summary>
    /// <param name="silo">A silo with <see cref="GrainDbSilo.AddGrainDb"/>.</param>
    /// <param name="configure">Sets the options. It runs at once.</param>
    /// <exception cref="ArgumentException">A setting is wrong.</exception>
    public static ISiloBuilder UseGrainDbMembership(this ISiloBuilder silo, Action<GrainDbMembershipOptions> configure)
    {
        ArgumentNullException.ThrowIfNull(silo);
        ArgumentNullException.ThrowIfNull(configure);
        if (PreparedNode.Find(silo.Services) is not null)
            return silo;
        if (silo.Services.Any(service => service.ServiceType == typeof(HostedMember)))
            throw new InvalidOperationException($"this silo has called {nameof(UseGrainDbMembership)} already");

        var options = new GrainDbMembershipOptions();
        configure(options);
        if (options.ClusterPort is < 1 or > IPEndPoint.MaxPort)
            throw new ArgumentException(
                $"ClusterPort is {options.ClusterPort}; it must be from 1 to {IPEndPoint.MaxPort}",
                nameof(configure)
            );
        options.Join = Parse(nameof(options.Join), string.Join(',', options.Join), NodeAddressing.ClusterAddresses);
        var host = string.IsNullOrEmpty(options.Advertise)
            ? null
            : Parse(nameof(options.Advertise), options.Advertise, OwnHost.Resolve);
        if (host is not null)
            silo.Services.PostConfigure<EndpointOptions>(endpoints => endpoints.AdvertisedIPAddress = host.Address);

        HostedMember? hosted = null;
        silo.Services.AddSingleton(services => new DirectoryOwnership(
            new NativeFileSystem(),
            services.GetRequiredService<NodeOptions>().DataDirectory,
            Guid.NewGuid()
        ));
        silo.Services.AddSingleton(services => hosted = Create(options, host, services));
        silo.Services.AddHostedService(services => services.GetRequiredService<HostedMember>());
        MemberSilo.Add(
            silo,
            () => hosted!.Member,
            guardsGateway: false,
            _ => throw new StartRefusedException("this silo was declared dead during its start")
        );
        return silo;

        T Parse<T>(string name, string text, Func<string, T> parse)
        {
            try
            {
                return parse(text);
            }
            catch (FormatException exception)
            {
                throw new ArgumentException($"{name} is '{text}': {exception.Message}", nameof(configure), exception);
            }
        }
    }

    private static HostedMember Create(GrainDbMembershipOptions options, OwnHost? host, IServiceProvider services)
    {
        var node = services.GetService<NodeOptions>()
            ?? throw new OrleansConfigurationException($"{nameof(UseGrainDbMembership)} needs AddGrainDb");
        if (services.GetServices<IMembershipTable>().Any(table => table is not GroupMembershipTable))
            throw new OrleansConfigurationException(
                $"{nameof(UseGrainDbMembership)} replaces the clustering provider; remove that"
            );

        var address = services.GetRequiredService<ILocalSiloDetails>().SiloAddress.Endpoint.Address;
        host ??= new OwnHost(address.ToString(), address);
        var probes = services.GetRequiredService<IOptions<ClusterMembershipOptions>>().Value;
        var deadAfter = probes.MaxProbeTimeout * probes.NumMissedProbesLimit;
        return new(
            new MemberOptions(node.Name, Path.GetDirectoryName(node.DataDirectory)!, host, Names)
            {
                ClusterPort = options.ClusterPort,
                Join = options.Join,
                TokenFile = string.IsNullOrEmpty(options.TokenFile) ? null : Path.GetFullPath(options.TokenFile),
                CertificateHosts = [.. new[] { host.Name, host.Address.ToString() }.Distinct()],
                DeadAfter = deadAfter > MemberOptions.LeastDeadAfter ? deadAfter : MemberOptions.LeastDeadAfter,
            },
            node,
            services
        );
    }
}
