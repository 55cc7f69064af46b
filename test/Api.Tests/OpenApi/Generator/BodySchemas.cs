using System.ComponentModel;
using System.ComponentModel.DataAnnotations;
using System.Reflection;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using GrainDb.Api.Requests;
using Microsoft.AspNetCore.Http.Json;
using Microsoft.AspNetCore.OpenApi;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Microsoft.OpenApi;

namespace GrainDb.Api.Tests.OpenApi.Generator;

/// <summary>
/// Describes JSON bodies as they are on the wire. The framework describes what a deserializer needs, so it requires
/// every parameter of a constructor. Here a member that is left out when it is null is neither required nor nullable.
/// Each record and enum becomes a component, which gives it a name in generated clients.
/// </summary>
/// <param name="context">The operation that refers to the schemas.</param>
/// <param name="writers">The serializer contexts that write answers with options of their own.</param>
/// <param name="cancellationToken">Ends the request for the document.</param>
internal sealed class BodySchemas(
    OpenApiOperationTransformerContext context,
    IReadOnlyList<JsonSerializerContext> writers,
    CancellationToken cancellationToken
)
{
    private readonly JsonSerializerOptions _options = context
        .ApplicationServices.GetRequiredService<IOptions<JsonOptions>>()
        .Value.SerializerOptions;

    /// <summary>Keeps the framework from making components of the API's types, which would take their names.</summary>
    public static string? NameForFramework(JsonTypeInfo info)
    {
        var type = Nullable.GetUnderlyingType(info.Type) ?? info.Type;

        // The health routes leave their description to the framework.
        var isOurs =
            (type.Assembly == typeof(GrainDbApi).Assembly && type.Namespace is not "GrainDb.Api.Health")
            || type.Assembly == typeof(ErrorCode).Assembly;
        return isOurs || type == typeof(JsonElement) ? null : OpenApiOptions.CreateDefaultSchemaReferenceId(info);
    }

    /// <summary>Returns the schema of a value that has one of these types, and is not null.</summary>
    public async Task<IOpenApiSchema> AnyOfAsync(IReadOnlyList<Type> types)
    {
        var shapes = new List<IOpenApiSchema>();
        foreach (var type in types)
            shapes.Add(await OfAsync(type));
        return shapes is [var only] ? only : new OpenApiSchema { AnyOf = shapes };
    }

    private async Task<IOpenApiSchema> OfAsync(Type type)
    {
        var info = _options.GetTypeInfo(Nullable.GetUnderlyingType(type) ?? type);
        if (info.Type.GetCustomAttribute<ShapesAttribute>() is { } shapes)
            return await AnyOfAsync(shapes.Types);
        return info switch
        {
            { Kind: JsonTypeInfoKind.Object } or { Type.IsEnum: true } => await ComponentAsync(info),
            { Kind: JsonTypeInfoKind.Enumerable } => new OpenApiSchema
            {
                Type = JsonSchemaType.Array,
                Items = await OfAsync(info.ElementType!),
            },
            { Kind: JsonTypeInfoKind.Dictionary } => new OpenApiSchema
            {
                Type = JsonSchemaType.Object,
                AdditionalProperties = await OfAsync(info.ElementType!),
            },
            _ => await DeriveAsync(info.Type),
        };
    }

    private async Task<IOpenApiSchema> ComponentAsync(JsonTypeInfo info)
    {
        var document = context.Document!;
        var name = info.Type.DeclaringType?.Name + info.Type.Name;
        if (document.Components?.Schemas?.ContainsKey(name) != true)
        {
            var schema = await DeriveAsync(info.Type);
            document.AddComponent(name, schema);
            if (schema.Enum is { Count: > 0 })
                schema.Type = JsonSchemaType.String;
            foreach (var member in info.Properties.Where(member => member.Get is not null))
                await DescribeAsync(schema, member);
        }

        return new OpenApiSchemaReference(name, document);
    }

    private async Task DescribeAsync(OpenApiSchema owner, JsonPropertyInfo member)
    {
        var property = (MemberInfo)member.AttributeProvider!;
        var schema = await AnyOfAsync(property.GetCustomAttribute<ShapesAttribute>()?.Types ?? [member.PropertyType]);
        if (property.GetCustomAttribute<ClosedSetAttribute>() is { } set)
            ((OpenApiSchema)schema).Enum = [.. set.Values.Select(value => (JsonNode)value)];

        // A required member of a request is nullable in C# only so that its binder can say that it is missing.
        if (member.IsGetNullable && !property.IsDefined(typeof(RequiredAttribute)))
        {
            var isOmitted = OmitsNull(property);
            if (isOmitted)
                owner.Required?.Remove(member.Name);
            if (!isOmitted || member.DeclaringType.GetCustomAttribute<OmitsNullsAttribute>()?.AlsoNull == property.Name)
                schema = OrNull(schema);
        }

        var members = owner.Properties!;
        schema.Description = property.GetCustomAttribute<DescriptionAttribute>()?.Description
            ?? members[member.Name].Description;
        members[member.Name] = schema;
    }

    private bool OmitsNull(MemberInfo property) =>
        property.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition == JsonIgnoreCondition.WhenWritingNull
        || property.DeclaringType!.IsDefined(typeof(OmitsNullsAttribute))
        || writers.Any(writer =>
            writer.Options.DefaultIgnoreCondition == JsonIgnoreCondition.WhenWritingNull
            && writer.GetTypeInfo(property.DeclaringType!) is not null
        );

    private static OpenApiSchema OrNull(IOpenApiSchema schema)
    {
        if (schema is not OpenApiSchema { Enum: null or [], AnyOf: null or [] } plain)
            return new OpenApiSchema { AnyOf = [schema, new OpenApiSchema { Type = JsonSchemaType.Null }] };
        plain.Type |= JsonSchemaType.Null; // A schema without a type stays so, and admits null already.
        return plain;
    }

    private Task<OpenApiSchema> DeriveAsync(Type type) =>
        context.GetOrCreateSchemaAsync(type, parameterDescription: null, cancellationToken);
}
