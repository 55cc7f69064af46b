export default {
    input: './openapi.json',
    output: 'graindb',
    plugins: [
        { name: '@hey-api/client-fetch', throwOnError: true },
        { name: '@hey-api/sdk', validator: true },
        { name: 'zod', dates: { offset: true } }, // some times end in +00:00
    ],
};
