using System.Globalization;
using Aspire.Hosting.ApplicationModel;

namespace Aspire.Hosting;

/// <summary>Adds GrainDb to an AppHost.</summary>
public static class GrainDbHosting
{
    /// <summary>
    /// Adds a database whose data stays between runs, in <c>data/NAME</c> below the AppHost's folder. When the
    /// application is published, it is a connection string that the operator supplies.
    /// </summary>
    /// <param name="builder">The AppHost.</param>
    /// <param name="name">The name of the resource, and of its connection string.</param>
    /// <param name="port">The port of HTTP; null takes a free one.</param>
    /// <param name="program">
    /// The path of <c>graindb</c>, absolute or from the AppHost's folder; null takes the installed tool.
    /// </param>
    /// <exception cref="DistributedApplicationException">The program is missing.</exception>
    public static IResourceBuilder<GrainDbResource> AddGrainDb(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        int? port = null,
        string? program = null
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        var data = Path.Combine(builder.AppHostDirectory, "data", name);
        if (builder.ExecutionContext.IsPublishMode)
        {
            // Only the connection string enters the model, so that no publisher tries to deploy the program.
            var supplied = builder.AddConnectionString(name).Resource.ConnectionStringExpression;
            return builder.CreateResourceBuilder(
                new GrainDbResource(name, ServerProgram.Name, data) { ConnectionStringExpression = supplied }
            );
        }

        builder.Eventing.Subscribe<BeforeStartEvent>(
            (_, _) =>
            {
                LastingServiceId.AddTo(builder);
                return Task.CompletedTask;
            }
        );
        var path = program is null
            ? ServerProgram.FindInstalled()
            : ServerProgram.FindAt(Path.GetFullPath(program, builder.AppHostDirectory));
        var db = builder
            .AddResource(new GrainDbResource(name, path, data))
            .WithHttpEndpoint(port, name: GrainDbResource.EndpointName);
        var listening = db.GetEndpoint(GrainDbResource.EndpointName).Property(EndpointProperty.TargetPort);

        // It runs in its data directory. In the AppHost's folder it would take that appsettings.json for its own.
        return db.WithArgs("--data", ".", "--http", ReferenceExpression.Create($"http://localhost:{listening}"))
            .OnBeforeResourceStarted(CreateDataDirectoryAsync)
            .WithHttpHealthCheck("/health/ready")
            .WithUrlForEndpoint(GrainDbResource.EndpointName, _ => new() { Url = "/console", DisplayText = "Console" })
            .WithIconName("Database")
            .WithOtlpExporter();
    }

    /// <summary>Keeps the data in another directory, which is created if it is missing.</summary>
    /// <param name="builder">The database.</param>
    /// <param name="path">Absolute, or from the AppHost's folder.</param>
    public static IResourceBuilder<GrainDbResource> WithDataDirectory(
        this IResourceBuilder<GrainDbResource> builder,
        string path
    )
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrWhiteSpace(path);
        return builder.WithWorkingDirectory(path);
    }

    /// <summary>Sets the number of nodes. Otherwise a new database gets three, and an old one keeps its own.</summary>
    /// <param name="builder">The database.</param>
    /// <param name="count">As for <c>graindb --nodes</c>. The program checks it against the data at its start.</param>
    public static IResourceBuilder<GrainDbResource> WithNodes(this IResourceBuilder<GrainDbResource> builder, int count)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        return builder.WithEnvironment("GrainDb__Nodes", count.ToString(CultureInfo.InvariantCulture));
    }

    private static Task CreateDataDirectoryAsync(
        GrainDbResource db,
        BeforeResourceStartedEvent start,
        CancellationToken cancellationToken
    )
    {
        const UnixFileMode OwnerOnly = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        if (OperatingSystem.IsWindows())
            Directory.CreateDirectory(db.WorkingDirectory);
        else
            Directory.CreateDirectory(db.WorkingDirectory, OwnerOnly); // as the program would
        return Task.CompletedTask;
    }
}
